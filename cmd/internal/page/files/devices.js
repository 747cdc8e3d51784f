// The devices that the part Now shows, kept up to date.

import { signal, batch } from "@preact/signals"
import { deviceLabel, read } from "./api.js"
import { ask as lastValues } from "./early.js"

// The reading that stands for a device, in this order.
const important = ["temperature", "power", "humidity", "soil_moisture", "energy_total", "contact", "state"]

// Readings about the device itself. They are not shown among its values.
const about = new Set(["device_info", "available", "linkquality", "rssi", "snr", "wifi_rssi", "wifi_signal", "uptime_seconds", "latitude", "longitude"])

const unknown = 8 * 3600 // s between readings, where there are too few to know

const first = 30 // devices that fill a screen

const order = new Intl.Collator(undefined, { numeric: true }).compare

const key = labels => JSON.stringify(labels) // both APIs sort labels by name

// unitOf returns the unit of a series. Shelly's meters, which have channels, count Wh where all others
// count kWh.
const unitOf = ({ __name__: name, channel }, metadata) =>
  channel && name.startsWith("energy") ? "Wh" : metadata[name]?.unit ?? ""

class Device {
  constructor(id) {
    this.id = id
    this.name = id
    this.area = this.model = ""
    this.series = []
    this.changed = signal(0) // grows when a value that is seen has changed
    this.seen = false // is on the screen, or near it
    this.stale = false // has newer values than those on the screen
    this.last = 0 // time of its last reading, in s
    this.every = Infinity // s between readings
  }

  // values are the readings to show. Of readings that name a state, only the current one.
  get values() {
    return this.series.filter(s => !about.has(s.name) && s.name !== "battery" && (!s.labels.state || s.value === 1))
  }
  get main() { return this.values[0] }

  // silent is true after three times the usual distance between readings, and after a minute at least.
  silent() { return Date.now() / 1000 - this.last > Math.max(3 * this.every, 60) }
  battery() { return this.series.find(s => s.name === "battery")?.value ?? NaN }

  show() {
    this.stale = false
    this.changed.value++
  }
}

export class Devices {
  constructor(groups, metadata) {
    this.live = signal(true)
    this.byKey = new Map()
    const byID = new Map()
    for (const { labels, result, count, first_time: first, last_time: last } of groups) {
      const id = labels[deviceLabel], name = labels.__name__
      if (!byID.has(id)) byID.set(id, new Device(id))
      const device = byID.get(id)
      const s = { device, labels, name, value: result, first, time: last, unit: unitOf(labels, metadata), every: count > 2 ? (last - first) / (count - 1) : unknown }
      device.series.push(s)
      device.last = Math.max(device.last, last)
      device.every = Math.min(device.every, s.every)
      this.byKey.set(key(labels), s)
      if (name === "device_info") {
        device.name = labels.name || id
        device.area = labels.area ?? ""
        device.model = [labels.manufacturer, labels.model].filter(Boolean).join(" ")
      }
    }
    const rank = s => important.includes(s.name) ? important.indexOf(s.name) : important.length
    this.list = [...byID.values()]
    for (const d of this.list) {
      d.series.sort((a, b) => rank(a) - rank(b) || order(a.name, b.name))
      d.text = [d.id, d.name, d.area, d.model].join(" ").toLowerCase()
    }
    this.list.sort((a, b) => !a.area - !b.area || order(a.area, b.area) || order(a.name, b.name))
    for (const d of this.list.slice(0, first)) d.seen = true
  }

  // follow takes over new samples until the returned function is called. It calls reload when there
  // is a series that it does not know.
  follow(reload) {
    let socket, retry, asked, ended = false
    const changed = new Set()
    const ask = wait => {
      if (!asked && !ended) asked = setTimeout(reload, wait)
    }
    const take = (labels, value, time) => {
      const s = this.byKey.get(key(labels))
      if (!s) return ask(2000) // other readings of the new device come in the meantime
      if (time < s.time && s.time < Date.now() / 1000) return // it is late
      s.value = Number(value)
      s.time = time
      s.device.last = Math.max(s.device.last, time)
      changed.add(s.device)
    }
    // catchUp fetches the values that came before the socket was open.
    const catchUp = async () => {
      const newest = Math.min(this.list.reduce((t, d) => Math.max(t, d.last), 0) || Infinity, Date.now() / 1000)
      for (const g of (await read(lastValues(newest - 60))).groups ?? []) {
        if (g.last_time > (this.byKey.get(key(g.labels))?.time ?? 0)) take(g.labels, g.result, g.last_time)
      }
    }
    const connect = () => {
      const url = new URL(`ws?every=250ms&match[]=${encodeURIComponent(`{${deviceLabel}!=""}`)}`, location.href)
      url.protocol = url.protocol.replace("http", "ws")
      url.hash = ""
      socket = new WebSocket(url)
      socket.onopen = () => {
        this.live.value = true
        catchUp().catch(() => ask(10_000))
      }
      socket.onmessage = e => {
        const all = JSON.parse(e.data)
        if (all.dropped) ask(10_000) // the lost values may be the last ones for long
        if (Array.isArray(all)) for (const s of all) take(s.labels, s.value, s.timestamp / 1000)
      }
      socket.onclose = () => {
        if (ended) return
        this.live.value = false
        retry = setTimeout(() => { reload(); connect() }, 3000)
      }
    }
    // Only devices on the screen are drawn, four times a second.
    const draw = setInterval(() => batch(() => {
      for (const d of changed) d.seen ? d.show() : d.stale = true
      changed.clear()
    }), 250)
    connect()
    return () => {
      ended = true
      clearTimeout(retry)
      clearTimeout(asked)
      clearInterval(draw)
      socket.close()
    }
  }
}
