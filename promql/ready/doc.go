// Package ready has alerts that need no rule file: for silent devices, empty batteries, full disks,
// late backups and nodes that are down. Most of their data comes from package vitals.
//
// A [Change] switches one off, or gives it another limit, for some series or for all:
//
//   - {alert: DeviceSilent, match: '{device_id=~"garden.*"}', limit: 10}
//   - {alert: BatteryRunsOut, off: true}
//
// The first change that matches a series applies. The result is a group of rules for each alert, as
// a rule file has them.
package ready
