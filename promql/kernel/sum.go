package kernel

import "math"

// Add adds x to a compensated sum (Neumaier 1974), as Prometheus does.
func Add(x, sum, c float64) (float64, float64) {
	t := sum + x
	switch {
	case math.IsInf(t, 0):
		return t, 0
	case math.Abs(sum) >= math.Abs(x):
		c += (sum - t) + x
	default:
		c += (x - t) + sum
	}
	return t, c
}

// TwoSum returns a sum and its rounding error (Knuth).
func TwoSum(a, b float64) (sum, rest float64) {
	sum = a + b
	z := sum - a
	return sum, (a - (sum - z)) + (b - z)
}

// running is a sum of finite numbers with its rounding error.
type running struct{ sum, rest float64 }

func (r running) plus(x float64) running {
	sum, rest := TwoSum(r.sum, x)
	return running{sum, r.rest + rest}
}

func (r running) total() float64 { return r.sum + r.rest }

// Sum returns the compensated sum.
func Sum(v []float64) float64 {
	var sum, c float64
	for _, x := range v {
		sum, c = Add(x, sum, c)
	}
	if math.IsInf(sum, 0) {
		return sum
	}
	return sum + c
}

// Mean computes the mean as Prometheus does. If the sum overflows, it continues step by step.
func Mean(v []float64) float64 {
	sum, c, n := v[0], 0.0, 1.0
	for i, x := range v[1:] {
		s, d := Add(x, sum, c)
		if math.IsInf(s, 0) {
			return stepwiseMean(v[i+1:], sum/n, c/n, n)
		}
		sum, c, n = s, d, n+1
	}
	return sum/n + c/n
}

// stepwiseMean continues a mean of n earlier values with v.
func stepwiseMean(v []float64, mean, c, n float64) float64 {
	for _, x := range v {
		n++
		q := (n - 1) / n
		mean, c = Add(x/n, q*mean, q*c)
	}
	return mean + c
}

// Max returns the first of the largest values. It is NaN only if all values are.
func Max(v []float64) float64 {
	m := v[0]
	for _, x := range v[1:] {
		if x > m || math.IsNaN(m) {
			m = x
		}
	}
	return m
}

// Min is like [Max].
func Min(v []float64) float64 {
	m := v[0]
	for _, x := range v[1:] {
		if x < m || math.IsNaN(m) {
			m = x
		}
	}
	return m
}
