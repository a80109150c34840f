package peercheck

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

func registerMetrics(reg prometheus.Registerer, c *Checker) {
	for _, s := range c.subjects {
		promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "kaasd_cluster_differing_brokers",
			Help:        "Number of other brokers that disagree with this one, by subject.",
			ConstLabels: prometheus.Labels{"subject": s.Name},
		}, func() float64 {
			for _, d := range c.Differences() {
				if d.Subject == s.Name {
					return float64(len(d.Brokers))
				}
			}
			return 0
		})
	}
}
