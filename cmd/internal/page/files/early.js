// The question about all devices. This module is the first that the browser runs. So the node answers
// while the rest of the page still loads.

const days = 8 // a device that was silent for longer is gone

// ask asks for the last values since a time in s.
export const ask = (since = Date.now() / 1000 - days * 86_400) => fetch("./query", { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({
  matchers: `{${document.documentElement.dataset.device}!=""}`, operation: "last", group_by: ["*"],
  start_time: Math.floor(since), end_time: 0 }) })

let first = /^#\/(explore|came|node)/.test(location.hash) ? undefined : ask()
first?.catch(() => {}) // whoever takes it sees the error

// devices returns a promise of the response.
export function devices() {
  const response = first ?? ask()
  first = undefined
  return response
}
