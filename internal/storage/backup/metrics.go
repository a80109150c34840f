package backup

import (
	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/metric"
	"kaasd/internal/storage/vfs"
)

// RegisterMetrics exports the times of the backups of a data directory. Commands record them
// there whether or not the broker runs, so each scrape reads the files.
func RegisterMetrics(reg prometheus.Registerer, fsys vfs.FS, dir string) {
	for _, k := range kinds {
		metric.With(prometheus.WrapRegistererWith(prometheus.Labels{"kind": string(k)}, reg)).GaugeFunc(
			"kaasd_backup_last_success_timestamp_seconds",
			"Unix time at which the last complete backup began, or 0. A linked one shares the broker's disk.",
			func() float64 { return float64(max(k.last(fsys, dir).UnixMilli(), 0)) / 1000 })
	}
}
