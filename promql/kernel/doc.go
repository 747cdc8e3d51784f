// Package kernel computes PromQL's functions over windows of decoded samples. It has the functions
// that need every sample, such as quantile_over_time and deriv. Package vector reads the samples
// and finds the windows.
//
// Results equal those of Prometheus bit for bit. Only the variance may differ, by a relative error
// of 1e-12.
package kernel
