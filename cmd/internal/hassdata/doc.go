// Package hassdata reads home-assistant_v2.db, the SQLite database of Home Assistant 2023.4 or
// later. It has the states of the last days, and hourly statistics of all time.
//
//	states ─────┬─▶ the line that Home Assistant would have sent ──▶ influxdata.Converter ──▶ runs
//	statistics ─┘
//
// So imported and live readings have the same names. Most states differ from an earlier one only in
// time and value. A line is made once for all of those.
package hassdata
