package retry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"kaasd/internal/storage/object"
)

// A read is slow once it has waited slowFactor times the average, and at least minSlow.
const (
	slowFactor = 4
	minSlow    = 2 * time.Second
)

var errReplaced = errors.New("the object was replaced during the download")

// latency is a moving average of response times. A lost update does no harm.
type latency struct{ average atomic.Int64 }

func (l *latency) observe(d time.Duration) { l.average.Add((int64(d) - l.average.Load()) / 8) }

func (l *latency) slow() time.Duration {
	return max(minSlow, slowFactor*time.Duration(l.average.Load()))
}

// hurry runs step and cancels it if it is slow. That happens once per call, so a store
// that has become slow for all requests still completes them.
func (c *call) hurry(cancel context.CancelFunc, step func() error) error {
	if c.hurried {
		return step()
	}
	limit := c.latency.slow()
	timer := time.AfterFunc(limit, cancel)
	err := step()
	if timer.Stop() || c.ctx.Err() != nil {
		return err
	}
	c.hurried = true
	return fmt.Errorf("%w: no response within %v", object.ErrUnavailable, limit)
}

// timeResponse is hurry for a step that waits for a response.
func (c *call) timeResponse(cancel context.CancelFunc, step func() error) error {
	start := time.Now()
	err := c.hurry(cancel, step)
	if err == nil {
		c.latency.observe(time.Since(start))
	}
	return err
}

// Get implements object.Bucket.
func (b *Bucket) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	d := &download{call: b.get.newCall(ctx), store: b.store, name: name, offset: offset, length: length}
	if err := d.run(d.open); err != nil {
		return nil, err
	}
	return d, nil
}

// download is a body that continues with a new request if it breaks.
type download struct {
	*call
	store          object.Bucket
	name           string
	offset, length int64

	body     io.ReadCloser // nil between requests
	cancel   context.CancelFunc
	consumed int64
	sum      object.Checksum // of the consumed bytes, if length is object.ToEnd
	err      error           // final
}

// open requests the bytes that have not been consumed.
func (d *download) open() error {
	offset, length := d.offset, d.length
	if length != object.ToEnd {
		offset += d.consumed
		length -= d.consumed
	}
	ctx, cancel := context.WithCancel(d.ctx)
	d.cancel = cancel
	err := d.timeResponse(cancel, func() (err error) {
		d.body, err = d.store.Get(ctx, d.name, offset, length)
		return err
	})
	if err == nil && length == object.ToEnd {
		err = d.skipConsumed()
	}
	if err != nil {
		d.disconnect()
	}
	return err
}

// skipConsumed keeps a download from joining two versions of an object. Objects that are
// overwritten are read whole, so ranges need no such check.
func (d *download) skipConsumed() error {
	var sum object.Checksum
	buf := make([]byte, min(d.consumed, 64<<10))
	for left := d.consumed; left > 0; {
		n, err := d.body.Read(buf[:min(left, int64(len(buf)))])
		sum = sum.Add(buf[:n])
		left -= int64(n)
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
	}
	if sum != d.sum {
		return fmt.Errorf("get %s: %w", d.name, errReplaced)
	}
	return nil
}

func (d *download) Read(p []byte) (n int, err error) {
	for n == 0 && d.err == nil && len(p) > 0 {
		if d.body == nil {
			d.err = d.run(d.open)
			continue
		}
		err := d.hurry(d.cancel, func() (err error) {
			n, err = d.body.Read(p)
			return err
		})
		d.consume(p[:n])
		switch {
		case err == nil:
		case d.consumed == d.length:
			d.err = io.EOF
		case d.backOff(err):
			d.disconnect()
		default:
			d.err = err
		}
	}
	return n, d.err
}

func (d *download) consume(data []byte) {
	d.consumed += int64(len(data))
	if d.length == object.ToEnd {
		d.sum = d.sum.Add(data)
	}
	if len(data) > 0 {
		d.delay = 0 // progress renews the patience
	}
}

func (d *download) disconnect() {
	if d.body != nil {
		_ = d.body.Close() // nothing was written
		d.body = nil
	}
	d.cancel()
}

func (d *download) Close() error {
	d.disconnect()
	d.err = io.ErrClosedPipe
	return nil
}
