package credstore

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/input/watch"
	"kaasd/internal/metric"
)

// otherAuthType is the label for all remaining values of authType, which bounds
// cardinality.
const otherAuthType = "other"

var countedAuthTypes = []string{AuthScramSHA512, AuthScramSHA256, AuthTLS, AuthServiceAccount, otherAuthType}

type metrics struct {
	reloads  *watch.Metrics
	watching prometheus.Gauge
	users    *prometheus.GaugeVec // auth_type
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	m := &metrics{
		reloads: watch.NewMetrics(reg, "kaasd_credentials", "the credentials file"),
		watching: f.Gauge("kaasd_credentials_watch",
			"1 if file events report changes to the credentials file, 0 if it is only polled every 10 seconds."),
		users: f.GaugeVec("kaasd_credentials_users", "Number of users in the active credentials file.", "auth_type"),
	}
	m.count(emptySnapshot())
	return m
}

func (m *metrics) watch(on bool) { m.watching.Set(metric.Bool(on)) }

// count updates the users gauge.
func (m *metrics) count(s *Snapshot) {
	counts := map[string]int{}
	for _, u := range s.listed {
		kind := u.AuthType
		if !slices.Contains(countedAuthTypes, kind) {
			kind = otherAuthType
		}
		counts[kind]++
	}
	for _, kind := range countedAuthTypes {
		m.users.WithLabelValues(kind).Set(float64(counts[kind]))
	}
}
