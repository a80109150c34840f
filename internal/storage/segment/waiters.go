package segment

import (
	"kaasd/internal/fatal"
	"kaasd/internal/storage"
)

// Watch implements storage.Log.
func (l *Log) Watch(w *storage.Waiter, from int64, r *storage.Registration) {
	defer fatal.OnPanic()
	l.waiters.Add(w, r)
	if l.hw.Load() > from || l.start.Load() > from || l.failed.Load() != nil {
		r.Wake()
	}
}
