package querytest

import (
	"fmt"
	"strings"
)

func (r Random) word(list string) string { return r.one(strings.Fields(list)...) }

// Expression returns a random tree of operators and functions, with experimental ones. Its values
// are exact, so comparisons and rounding have one right answer.
func (r Random) Expression(depth int) string {
	if depth == 0 {
		return r.exact()
	}
	x := r.Expression(r.IntN(depth))
	switch r.IntN(11) {
	case 0:
		return r.word(`abs ceil floor sqrt exp ln log2 log10 sin asin sinh asinh cos acos cosh acosh tan atan tanh atanh rad deg
			sgn round minute hour year month day_of_month day_of_year day_of_week days_in_month`) + "(" + x + ")"
	case 1:
		return r.word("absent timestamp sort sort_desc - +") + "(" + x + ")"
	case 2:
		return fmt.Sprintf(r.one("clamp(%s, %s, 50)", "clamp_min(%s, %s)", "clamp_max(%s, %s)", "round(%s, %s)"), x, r.scalar())
	case 3:
		return fmt.Sprintf(r.one("(%s) %s %s", "(%[3]s) %[2]s (%[1]s)"), x, r.operator(), r.scalar())
	case 4:
		return fmt.Sprintf("(%s) %s %s (%s)", x, r.word("and or unless"), r.matching(), r.Expression(r.IntN(depth)))
	case 5:
		return fmt.Sprintf("(%s) %s %s %s (%s)", x, r.operator(), r.matching(), r.one("", "", "", "fill (0)"), r.Expression(r.IntN(depth)))
	case 6:
		one := "max by (site, " + r.word("nothing nothing rack __name__") + ") (" + r.exact() + ")"
		return fmt.Sprintf(r.one("(%s) %s on (site) group_left (%s) %s", "%[4]s %[2]s on (site) group_right (%[3]s) (%[1]s)"), x, r.operator(), r.one("", "rack", "device_id", "__name__"), one)
	case 7:
		return fmt.Sprintf(r.one(`label_replace(%s, %q, "x$1", "device_id", "d([1-4])")`, `label_replace(%s, %q, "", "site", "a")`, `label_join(%s, %q, "-", "site", "rack")`),
			x, r.one("new", "site", "device_id", "__name__", ""))
	case 8:
		return r.overTime(fmt.Sprintf("(%s)[%s:%s]%s", x, r.word("20m 1h 90s"), r.one("3m", "47s", "1m", ""), r.modifiers()), "rate(%s)", "delta(%s)")
	case 9:
		return r.word("count group") + r.grouped() + " (" + x + ")"
	}
	return r.ordered()
}

// ordered returns an aggregation that depends on the order of the series. Of the engine's
// operators, only the minus sign keeps that order.
func (r Random) ordered() string {
	form := r.one("sum%s (%s)", "avg%s (%s)", "min%s (%s)", "max%s (%s)", "stddev%s (%s)", "stdvar%s (%s)", "topk%s (3, %s)", "bottomk%s (2, %s)",
		"limitk%s (2, %s)", "limit_ratio%s (-0.4, %s)", "quantile%s ("+r.word("0 0.5 0.83 1 2")+", %s)")
	return fmt.Sprintf(form, r.grouped(), "-"+r.exact())
}

// exact returns a leaf whose values have no rounding errors of their own.
func (r Random) exact() string {
	if r.IntN(2) == 0 {
		return r.Selector() + r.modifiers()
	}
	return r.overTime(fmt.Sprintf("%s[%s]%s", r.Selector(), r.word("1m 5m 17s 13m7s 1h"), r.modifiers()))
}

func (r Random) overTime(windows string, more ...string) string {
	forms := append(more, "quantile_over_time("+r.word("0 0.5 0.9 1 -1")+", %s)", "predict_linear(%s, 600)", "double_exponential_smoothing(%s, 0.3, 0.6)")
	if r.IntN(4) == 0 {
		return fmt.Sprintf(r.one(forms...), windows)
	}
	return r.word(`changes resets irate idelta deriv mad_over_time first_over_time last_over_time ts_of_first_over_time absent_over_time
		ts_of_last_over_time ts_of_max_over_time ts_of_min_over_time count_over_time max_over_time integral`) + "(" + windows + ")"
}

func (r Random) scalar() string {
	return r.one("0", "2", "0.1", "60", "-3", "NaN", "Inf", "time()", "pi()", "(1 + 2)", "scalar("+r.exact()+")")
}

func (r Random) operator() string {
	return r.one(r.word("+ - * / % ^ atan2"), r.word("== != > < >= <=")+r.one("", "", " bool"))
}

func (r Random) matching() string {
	return r.one("", "", "on (device_id)", "on (site)", "on ()", "ignoring (rack)", "on (__name__, device_id)")
}
