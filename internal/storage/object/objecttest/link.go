package objecttest

import (
	"context"
	"io"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object"
)

// Link is a Bucket behind a network link, which parallel uploads share equally.
type Link struct {
	object.Bucket

	mu        sync.Mutex
	perSecond float64
	busyUntil time.Time
}

// SetSpeed sets the bytes per second. The default of 0 is unlimited.
func (l *Link) SetSpeed(perSecond float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.perSecond = perSecond
}

// Put implements object.Bucket.
func (l *Link) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	const chunk = 32 << 10
	for left := size; left > 0; left -= chunk {
		if wait := l.reserve(min(left, chunk)); wait > 0 && !ctxtime.Sleep(ctx, wait) {
			return ctx.Err()
		}
	}
	return l.Bucket.Put(ctx, name, content, size)
}

func (l *Link) reserve(bytes int64) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.perSecond == 0 {
		return 0
	}
	wait := max(time.Until(l.busyUntil), 0) + time.Duration(float64(bytes)/l.perSecond*float64(time.Second))
	l.busyUntil = time.Now().Add(wait)
	return wait
}
