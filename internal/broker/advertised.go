package broker

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"go.uber.org/zap"

	"kaasd/internal/config"
	"kaasd/internal/input/textfile"
	"kaasd/internal/input/watch"
	"kaasd/internal/server"
)

const maxAdvertisedFileBytes = 64 << 10

// advertisedWatcher holds the last valid content of an AdvertisedFile.
type advertisedWatcher struct {
	*watch.Reloader
	file      config.AdvertisedFile
	log       *zap.Logger
	listeners atomic.Pointer[[]server.Listener]
	loaded    chan struct{} // closed once listeners is set
}

func (b *Broker) openAdvertisedFile() (err error) {
	if b.cfg.AdvertisedFile == nil {
		return nil
	}
	const name = "advertised listeners"
	w := &advertisedWatcher{file: *b.cfg.AdvertisedFile, log: b.log, loaded: make(chan struct{})}
	metrics := watch.NewMetrics(b.reg, "kaasd_advertised_listeners", name)
	w.Reloader, err = watch.NewReloader(watch.Source{Name: name, File: w.file.Path, Metrics: metrics, Optional: true, Load: w.load}, watch.DefaultOptions(), b.log)
	b.advertised = w
	return err
}

func (w *advertisedWatcher) load(a watch.Attempt) (changed bool, detail string, err error) {
	data, err := a.Read(w.file.Path, maxAdvertisedFileBytes)
	if err != nil {
		return false, "", err
	}
	if data, err = textfile.Decode(data); err != nil {
		return false, "", err
	}
	next, err := w.file.Parse(string(data))
	if err != nil {
		return false, "", err
	}
	if old := w.listeners.Swap(&next); old == nil {
		close(w.loaded)
	} else if slices.Equal(*old, next) {
		return false, "", nil
	}
	detail = Config{Listeners: next}.Advertised()
	w.log.Info("advertised listeners loaded", zap.String("file", w.file.Path), zap.String("advertised", detail))
	return true, detail, nil
}

// wait reports whether the file became valid before ctx was canceled.
func (w *advertisedWatcher) wait(ctx context.Context) bool {
	w.Locked(func(s watch.Status) {
		if s.Error != "" {
			w.log.Info("waiting for the advertised listeners file", zap.String("file", w.file.Path), zap.String("error", s.Error))
		}
	})
	select {
	case <-w.loaded:
		return true
	case <-ctx.Done():
		return false
	}
}

// advertise implements server.Options.Advertise.
func (w *advertisedWatcher) advertise(l server.Listener) server.Listener {
	for _, f := range *w.listeners.Load() {
		if f.Name == l.Name {
			l.Host, l.Port, l.Pinned, l.PerConnection = f.Host, cmp.Or(f.Port, l.Port), f.Pinned, f.PerConnection
		}
	}
	return l
}
