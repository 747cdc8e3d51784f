// Package days adds up the chunks of each day in advance, for every time zone with whole hours. A
// year of a reading a second has 17,520 chunks, and 730 runs.
//
// A run is consecutive chunks of a series. The runs for an hour end at that hour and at midnight
// (UTC). So a local day is two runs, also where it has 23 or 25 hours.
//
//	file:    record │ record │ … │ (u64 series × 24 + hour, u64 end of its record) × n │ u64 n
//	record:  u32 CRC-32C │ S2(10 columns of u64, one value for each run)
//
// Numbers are little endian. The checksum also covers the block's name, the series and the hour.
// The file is derived. A reader that misses a record, or finds it damaged, reads the chunks.
package days
