// Package kernel computes PromQL's functions over windows of decoded samples. It has the functions
// that need every sample, such as quantile_over_time and deriv. Package vector reads the samples
// and finds the windows.
//
// The functions round as those of Prometheus do. Only the variance takes a shortcut. The tests of
// package vector compare the results.
package kernel
