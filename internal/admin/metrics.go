package admin

import (
	"runtime"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
)

// Build holds the labels of kaasd_build_info.
type Build struct{ Version, Revision, Branch, Tags string }

// RegisterMetrics registers kaasd_build_info and kaasd_ready. Each scrape calls ready.
func RegisterMetrics(reg prometheus.Registerer, b Build, ready func() bool) {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "kaasd_build_info",
		Help: "Always 1. The labels identify the kaasd build.",
		ConstLabels: prometheus.Labels{
			"version": b.Version, "revision": b.Revision, "branch": b.Branch, "tags": b.Tags,
			"goversion": runtime.Version(), "goos": runtime.GOOS, "goarch": runtime.GOARCH,
		},
	})
	info.Set(1)
	reg.MustRegister(info)
	metric.With(reg).BoolFunc("kaasd_ready", "1 while clients are served, 0 while recovering or stopping.", ready)
}
