package repair

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	rounds      *prometheus.CounterVec
	differences prometheus.Counter
	samples     prometheus.Counter
	rejected    prometheus.Counter
	bytes       prometheus.Counter
	unheard     prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, r *Repairer) *metrics {
	f := promauto.With(reg)
	gauge := func(name, help string, value func(Progress) int) {
		f.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 { return float64(value(r.Progress())) })
	}
	gauge("minitrue_repair_copy_partitions", "Partitions that this node must copy for the current change of the ring.", func(p Progress) int { return p.Total })
	gauge("minitrue_repair_copied_partitions", "Partitions that this node has copied for the current change of the ring.", func(p Progress) int { return p.Done })
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	return &metrics{
		rounds: f.NewCounterVec(prometheus.CounterOpts{
			Name: "minitrue_repair_rounds_total",
			Help: "Comparisons with peers, by outcome: equal, compared (they differed), deletes (the nodes have applied different deletes), failed.",
		}, []string{"outcome"}),
		differences: counter("minitrue_repair_differences_total", "Windows of partitions that differed from a peer's and were compared in detail."),
		samples:     counter("minitrue_repair_samples_total", "Samples and histograms that were fetched from peers and stored."),
		rejected:    counter("minitrue_repair_rejected_samples_total", "Samples and histograms of peers that this node could not store."),
		bytes:       counter("minitrue_repair_samples_bytes_total", "Bytes of samples and labels that were fetched from peers, before compression."),
		unheard:     counter("minitrue_repair_unheard_windows_total", "Differences that queries found while the repair queue was full. Regular comparisons find them later."),
	}
}
