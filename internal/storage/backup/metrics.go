package backup

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/singleflight"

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
			(&gauge{kind: k, fsys: fsys, dir: dir}).value)
	}
}

// readTimeout is how long a scrape waits for the disk. It then reports the time that it has read before.
const readTimeout = 500 * time.Millisecond

type gauge struct {
	kind kind
	fsys vfs.FS
	dir  string

	reads  singleflight.Group // so that a disk that hangs holds only one
	unixMs atomic.Int64
}

func (g *gauge) value() float64 {
	read := g.reads.DoChan("", func() (any, error) {
		g.unixMs.Store(max(g.kind.last(g.fsys, g.dir).UnixMilli(), 0))
		return nil, nil
	})
	select {
	case <-read:
	case <-time.After(readTimeout):
	}
	return float64(g.unixMs.Load()) / 1000
}
