// Package operator applies PromQL's operators, aggregations and functions to whole series of
// points. Prometheus's engine builds a vector for each step, and compares labels each time. Here
// labels are handled once for each series, and most points change in place.
//
// An operand is a matrix of floats. Its series have distinct labels and at least one point. A
// scalar is one series with a point at each step.
//
// An operator never words an error of PromQL. It returns [ErrUnfit] where the engine might report
// one, and the engine then decides. The tests of package vector compare both.
package operator
