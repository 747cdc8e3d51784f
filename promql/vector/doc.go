// Package vector evaluates PromQL over columns, one series at a time and on all cores. Prometheus's
// engine works sample by sample on one core.
//
// The leaves of a query become plans. A plan is a selector, or a function over its windows. It may
// stand under sum, count, avg, min, max or group. Package operator evaluates the expressions above
// the leaves. If it cannot, the finished points are spliced into the query, and Prometheus's engine
// does the rest.
//
//	query ─▶ plan ─▶ scan ─▶ series ─▶ units ─▶ windows ─▶ groups ─▶ operators ─▶ answer
//	          │                                                        └─▶ splice ─▶ engine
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
// sums, a step of a queue, or a look at its two ends. The functions of package kernel get only
// samples.
package vector
