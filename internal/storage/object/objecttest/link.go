package objecttest

import (
	"context"
	"io"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/object"
)

// linkChunk is how many bytes one transfer moves before the next has its turn.
const linkChunk = 32 << 10

// Link is a Bucket behind a network link. Parallel transfers share their direction equally.
type Link struct {
	object.Bucket

	up, down direction
}

// SetSpeed sets the bytes per second of uploads. The default of 0 is unlimited.
func (l *Link) SetSpeed(perSecond float64) { l.up.setSpeed(perSecond) }

// SetDownloadSpeed is SetSpeed for downloads.
func (l *Link) SetDownloadSpeed(perSecond float64) { l.down.setSpeed(perSecond) }

// Put implements object.Bucket.
func (l *Link) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	for left := size; left > 0; left -= linkChunk {
		if err := l.up.carry(ctx, min(left, linkChunk)); err != nil {
			return err
		}
	}
	return l.Bucket.Put(ctx, name, content, size)
}

// Get implements object.Bucket.
func (l *Link) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := l.Bucket.Get(ctx, name, offset, length)
	if err != nil {
		return nil, err
	}
	return &linkBody{ReadCloser: body, ctx: ctx, link: &l.down}, nil
}

type linkBody struct {
	io.ReadCloser
	ctx  context.Context
	link *direction
}

func (b *linkBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), linkChunk)])
	if n == 0 {
		return 0, err
	}
	if err := b.link.carry(b.ctx, int64(n)); err != nil {
		return 0, err
	}
	return n, err
}

// direction is one half of a Link.
type direction struct {
	mu        sync.Mutex
	perSecond float64
	busyUntil time.Time
}

func (d *direction) setSpeed(perSecond float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.perSecond = perSecond
}

// carry returns when the bytes have passed, behind those of earlier calls.
func (d *direction) carry(ctx context.Context, bytes int64) error {
	if wait := d.reserve(bytes); wait > 0 && !ctxtime.Sleep(ctx, wait) {
		return ctx.Err()
	}
	return nil
}

func (d *direction) reserve(bytes int64) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.perSecond == 0 {
		return 0
	}
	wait := max(time.Until(d.busyUntil), 0) + time.Duration(float64(bytes)/d.perSecond*float64(time.Second))
	d.busyUntil = time.Now().Add(wait)
	return wait
}
