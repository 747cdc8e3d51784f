// Package vector evaluates common PromQL expressions over columns, one series at a time and on all
// cores. Prometheus's engine works sample by sample on one core. The package knows these
// expressions: an instant selector, rate, increase and delta, and sum, count, avg, min, max, last
// and present _over_time. They may stand alone or under sum, count, avg, min, max and group.
// Prometheus's engine evaluates everything around them from their points, and all other queries on
// its own. The package also knows the modifiers anchored and smoothed of rate, increase and delta.
//
//	query ─▶ plan ─▶ scan ─▶ groups ─▶ partial per part ─▶ merge ─▶ finish ─▶ answer
//	          │                  (series → units → windows)              └─▶ splice ─▶ engine
//	          └─▶ engine
//
// In a cluster, the nodes that keep the series aggregate them for the node that got the query
// ([Scatter], [Answerer]). This includes topk and bottomk. The querying node merges their results
// with its own.
//
// # Promise
//
// Answers are those of the engine: the same series in the same order, the same points, the same
// annotations. Values computed from samples in the engine's order are the same bit for bit. Other
// values have a relative error of at most 1e-12. They come from statistics of chunks, or from
// partial sums.
//
// Where this cannot be kept, the package reads the samples, or leaves the query to the engine. This
// concerns native histograms, numbers near the largest float64, and label sets that become equal
// when the metric name is dropped.
//
// # Units
//
// The samples of a series become units. A unit is a single sample, or a whole chunk that no window
// cuts, with its statistics. A window is then a range of units. It costs a difference of prefix
// sums, a step of a queue, or a look at its two ends.
package vector
