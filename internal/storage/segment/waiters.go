package segment

import (
	"kaasd/internal/fatal"
	"kaasd/internal/storage"
)

// Watch implements storage.Log.
func (l *Log) Watch(w *storage.Waiter, from int64) (stop func()) {
	defer fatal.OnPanic()
	stop = l.waiters.Add(w)
	if l.hw.Load() > from || l.start.Load() > from || l.failed.Load() != nil {
		w.Wake()
	}
	return stop
}
