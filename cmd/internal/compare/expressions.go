package compare

import "strings"

// expressions returns a query for each function, aggregation and operator of PromQL that takes
// floats. $T and $H stand for selectors of two gauges, and $E for a selector of a counter.
func expressions() []string {
	var all []string
	for _, row := range []struct{ form, words string }{
		{"%($T[5m])", `avg_over_time count_over_time last_over_time first_over_time max_over_time min_over_time sum_over_time
			present_over_time absent_over_time stddev_over_time stdvar_over_time mad_over_time changes delta deriv idelta
			integral ts_of_first_over_time ts_of_last_over_time ts_of_max_over_time ts_of_min_over_time`},
		{"%($E[5m])", "rate irate increase resets"},
		{"%($T)", `abs absent acosh asinh atan ceil cos cosh deg exp floor ln log10 log2 rad round sgn sin sinh sqrt tan tanh
			sort sort_desc timestamp`},
		{"%($T / 100)", "acos asin atanh"},
		{"%($E)", "day_of_month day_of_week day_of_year days_in_month hour minute month year"},
		{"%($T, 25)", "clamp_max clamp_min"},
		{`%($T, "device_id")`, "sort_by_label sort_by_label_desc"},
		{"% by (site) ($T)", "sum avg min max count group stddev stdvar"},
		{"%(5, $T)", "topk bottomk limitk"},
		{"$T % $H", "+ - * / % ^ atan2 and or"},
		{"$T % 25", "== != > < >= <="},
	} {
		for word := range strings.FieldsSeq(row.words) {
			all = append(all, strings.Replace(row.form, "%", word, 1))
		}
	}
	return append(all,
		"$T", "$T offset 2m", "$T @ end()", "-$T", "$T > bool 25", "$T * 1.8 + 32", "$T unless $H > 50", "count($T > 22)",
		"$T / on (site) group_left max by (site) ($T)", "$T - scalar(min($T))", "sum($T) or vector(pi())", "time() - timestamp($T)",
		"clamp($T, 20, 30)", "limit_ratio(0.1, $T)", "quantile by (site) (0.9, $T)", `count_values("value", round($T))`,
		"sum without (device_id) ($T)", "sum by (site) (rate($E[5m]))", "max(max_over_time($T[5m]))",
		"quantile_over_time(0.9, $T[5m])", "predict_linear($T[5m], 600)", "double_exponential_smoothing($T[5m], 0.5, 0.5)",
		"max_over_time(rate($E[2m])[5m:1m])", "avg_over_time(sum by (site) ($T)[5m:30s])",
		`label_replace($T, "number", "$1", "device_id", "device-(.*)")`, `label_join($T, "place", "/", "site", "room")`,
		`histogram_quantile(0.1, sum by (site, le) (label_replace(label_replace(rate($E[5m]), "le", "+Inf", "site", ".*"), "le", "$1", "model", "model-([0-3])")))`,
	)
}

// panels returns the queries of a dashboard.
func panels() []string {
	return []string{
		`temperature{room="room-0000"}`, `humidity{building="building-01"}`, `temperature{device_id="device-000007"}`,
		"avg by (site) (temperature)", "max by (site) (temperature)", "min(temperature)", "avg by (room) (humidity)",
		"count(temperature > 22)", "quantile by (site) (0.9, temperature)", "topk(5, temperature)", "stddev by (site) (humidity)",
		"sum by (site) (rate(energy_wh_total[5m]))", `sum(increase(energy_wh_total{site="site-1"}[10m]))`,
		`irate(energy_wh_total{building="building-02"}[1m])`, `max(max_over_time(temperature{site="site-2"}[5m]))`,
		`deriv(temperature{building="building-03"}[10m])`, `sum(changes(humidity{site="site-3"}[5m]))`,
		`temperature{building="building-04"} - (100 - humidity{building="building-04"}) / 5`,
		`max(time() - timestamp(temperature{site="site-4"}))`, `quantile_over_time(0.95, humidity{building="building-05"}[10m])`,
	}
}
