// Package slot shares the processors between users. Work that uses a processor for long delays all
// other goroutines, also those that acknowledge a sensor's message.
//
// [Slots] limit how much work runs at a time. Users take turns:
//
//	ann's queries: 1, 2, 3, …  ┐
//	                           ├─▶ 1, 4, 2, 3 ─▶ slots
//	bob's query:   4           ┘
//
// A [Quota] limits how much of the time a user's work runs. It is for work that can wait.
//
// A context names the user for both. Work without a user shares the turns of one, and has no quota.
package slot
