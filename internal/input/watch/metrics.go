package watch

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// Metrics are the metrics of one Reloader.
type Metrics struct {
	Successful prometheus.Gauge
	Succeeded  prometheus.Gauge
	Total      *prometheus.CounterVec
}

// NewMetrics registers the reload metrics under a name prefix. what names the
// files in the help texts.
func NewMetrics(reg prometheus.Registerer, prefix, what string) *Metrics {
	f := promauto.With(reg)
	m := &Metrics{
		Successful: f.NewGauge(prometheus.GaugeOpts{
			Name: prefix + "_last_reload_successful",
			Help: "1 if the last reload of " + what + " succeeded or found no change, 0 if it failed.",
		}),
		Succeeded: f.NewGauge(prometheus.GaugeOpts{
			Name: prefix + "_last_reload_success_timestamp_seconds",
			Help: "Unix time of the last successful reload of " + what + ".",
		}),
		Total: f.NewCounterVec(prometheus.CounterOpts{
			Name: prefix + "_reloads_total",
			Help: "Reloads of " + what + ", by trigger and result.",
		}, []string{"trigger", "result"}),
	}
	for _, trigger := range []Trigger{TriggerStart, TriggerWatch, TriggerPoll, TriggerSignal, TriggerHTTP} {
		for _, outcome := range []Outcome{Applied, Unchanged, Failed} {
			m.Total.WithLabelValues(string(trigger), string(outcome))
		}
	}
	return m
}

func (m *Metrics) record(trigger Trigger, o Outcome, now time.Time) {
	m.Total.WithLabelValues(string(trigger), string(o)).Inc()
	if o == Failed {
		m.Successful.Set(0)
		return
	}
	m.Successful.Set(1)
	m.Succeeded.Set(float64(now.UnixMilli()) / 1000)
}
