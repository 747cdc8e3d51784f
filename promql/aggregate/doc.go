// Package aggregate answers /query: a number about samples in a time range, or a table of numbers.
// The samples may be those of one device, of all devices with a metric, or of any series that a
// PromQL selector matches. Most operations need only statistics, and the source has them ready.
//
//	{"device_id": "sensor-1", "metric_name": "temperature", "operation": "avg",
//	 "start_time": 1700000000, "end_time": 0}
//
//	{"device_id": "sensor-1", "metric_name": "temperature", "operation": "avg",
//	 "result": 21.5, "count": 3600, "first_time": 1700000000, "last_time": 1700003599.5,
//	 "duration_ns": 48211}
//
// # Request
//
//   - operation is one of those below, or a list of them.
//   - metric_name selects a metric. device_id selects a device; without it, all devices count.
//     matchers is a PromQL selector such as "temperature{site=~\"a|b\"}". A series must match all
//     of these fields.
//   - start_time and end_time are both inclusive. They are Unix seconds with or without a fraction,
//     RFC 3339, or relative to now, such as "now-1h30m". 0, null or a missing field means from the
//     beginning, or until now. Times are rounded to milliseconds.
//   - exclude_end: true leaves out a sample at end_time itself. So consecutive ranges count every
//     sample once. Without it, a day of hourly readings from midnight to midnight has 25 of them.
//   - group_by is a list of labels. Series with the same values of these labels make a group, and
//     each group has its own answer. ["*"] makes each series a group.
//   - interval divides the range by the calendar of a timezone: 15m, 6h, 1d, 1w, 1mo, 3mo or 1y.
//     The first interval is whole, and the last one ends at end_time. No interval includes its end.
//     A day has as many hours as the clocks of the zone show. An interval of at most an hour always
//     has its full length; longer ones begin by the clock.
//   - fill is the result of an interval without samples: null, 0, previous, or none to leave out
//     the interval.
//   - format is json, parquet, or csv for spreadsheets. Times in CSV are those of the timezone.
//   - limit is how many samples a page of the operation raw has.
//
// A GET has the same fields as parameters. A list is a repeated parameter, or its values are
// separated by commas.
//
// # Operations
//
//   - avg, sum, min, max, count, first, last, and range, which is max − min. Over several series,
//     first is the earliest sample and last the latest one.
//   - increase is what a counter gained, including resets, and is not extrapolated. Over several
//     series, increases are added up. With interval, it counts from the last sample before each
//     interval. With interval or group_by, it has no rounding errors.
//   - rate is the increase per second of the interval. Without interval, it is the increase per
//     second between the first and the last sample.
//   - p50, p95 or any other percentile, and stddev, of all samples, as in PromQL.
//   - time_avg is an average in which each value counts until the next sample of its series.
//   - raw returns the first samples of the range, as pairs of a time and a value for each series.
//     next_time, or the header Next-Time, is the start_time of the next page. Samples at the same
//     time are on the same page.
//
// # Answer
//
// For a list of operations, the result is an object: {"avg": 21.5, "max": 23}.
//
// first_time and last_time are the times of the first and the last sample, in Unix seconds. A stale
// marker at the end of a series counts for them.
//
// With group_by, the list groups has these fields for each group with samples, sorted by labels:
//
//	{"groups": [{"labels": {"site": "a"}, "result": 21.5, "count": 3600, "first_time": …}, …]}
//
// With interval, the list rows has these fields for each interval, and its start_time and end_time.
//
// If no samples match, the count is 0 and the result is null. This is not an error, even for an
// unknown device or metric. JSON has no numbers for NaN and infinities, so these are the strings
// "NaN", "+Inf" and "-Inf". Stale markers and native histograms do not count. min and max ignore
// NaN, but it makes a sum NaN.
//
// An error is {"error": "…", "field": "operation"}. The field is there only if a single field is
// wrong. The status is 400 for a malformed request, 413 for a body over 1 MiB, and 415 for a
// content type other than JSON. The type that curl -d sets is accepted too. 422 means
// that the answer is too large. After a 503, try again.
package aggregate
