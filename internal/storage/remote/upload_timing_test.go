package remote

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/storage"
	"kaasd/internal/storage/fault"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/object/retry"
)

// delayCalls delays the node's next bucket calls by first, and all later ones by rest.
// It returns their count.
func (n *node) delayCalls(rest time.Duration, first ...time.Duration) *atomic.Int64 {
	calls := new(atomic.Int64)
	n.bucket.SetHook(func(objecttest.Call) fault.Fault {
		if i := int(calls.Add(1)) - 1; i < len(first) {
			return fault.Fault{Delay: first[i]}
		}
		return fault.Fault{Delay: rest}
	})
	return calls
}

// warmUp commits objects whose uploads all take the same time.
func (n *node) warmUp(l storage.Log, objects int, upload time.Duration) {
	n.delayCalls(upload)
	for range objects {
		n.c.commit(l, "w")
	}
	time.Sleep(maxAutoInterval)
}

func TestSlowUploadIsHedged(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct {
		earlier int
		usual   time.Duration
		stalls  []time.Duration
		want    time.Duration
		puts    int64
	}{
		"after twice the average":  {10, 40 * ms, []time.Duration{time.Hour}, 80*ms + 40*ms, 2},
		"not before 50 ms":         {10, 5 * ms, []time.Duration{time.Hour}, 50*ms + 5*ms, 2},
		"not if it ends in time":   {10, 40 * ms, []time.Duration{79 * ms}, 79 * ms, 1},
		"the first can still win":  {10, 40 * ms, []time.Duration{90 * ms}, 90 * ms, 2},
		"late without a budget":    {9, 40 * ms, []time.Duration{time.Hour}, time.Second + 40*ms, 2},
		"late if the hedge stalls": {10, 40 * ms, []time.Duration{time.Hour, time.Hour}, time.Second + 40*ms, 3},
		"later on a slow store":    {9, 400 * ms, []time.Duration{time.Hour}, 1600*ms + 400*ms, 2},
	} {
		simulate(t, func(c *cluster) {
			n := c.start()
			l := n.own(0)
			n.warmUp(l, tt.earlier, tt.usual)
			puts := n.delayCalls(tt.usual, tt.stalls...)
			equal(c, name+": latency", elapsed(func() { c.commit(l, "a") }), idleLinger+tt.want)
			equal(c, name+": PUTs", puts.Load(), tt.puts)
			n.kill()
			equal(c, name+": last value", c.values(c.start().own(0))[tt.earlier:], "a")
		})
	}
}

func TestOneUploadInTenIsHedgedEarly(t *testing.T) {
	simulate(t, func(c *cluster) {
		n := c.start()
		l := n.own(0)
		hedges := func(uploads int) (extra int64) {
			for i := range uploads {
				first := time.Millisecond
				if i%4 == 0 {
					first = 200 * time.Millisecond
				}
				puts := n.delayCalls(first)
				c.commit(l, "a")
				extra += puts.Load() - 1
			}
			return extra
		}
		equal(c, "hedges of 200 uploads, a quarter of which are slow", hedges(200), 19)
		n.warmUp(l, 500, time.Millisecond)
		equal(c, "hedges after a calm period", hedges(200), 19+maxUploads)
	})
}

// oneWritePerSecond is a store that throttles repeated writes of a name.
type oneWritePerSecond struct {
	object.Bucket
	started   sync.Map // name to time.Time
	throttled atomic.Int64
}

func (b *oneWritePerSecond) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if first, repeated := b.started.LoadOrStore(name, time.Now()); repeated && time.Since(first.(time.Time)) < time.Second {
		b.throttled.Add(1)
		return errors.Join(object.ErrUnavailable, object.ErrThrottled)
	}
	return b.Bucket.Put(ctx, name, content, size)
}

func TestThrottlingPausesEarlyHedges(t *testing.T) {
	simulate(t, func(c *cluster) {
		store := &oneWritePerSecond{}
		c.wrapBucket = func(b object.Bucket) object.Bucket {
			store.Bucket = b
			return retry.Wrap(store, nil)
		}
		n := c.start()
		l := n.own(0)
		isThrottled := func() bool {
			n.warmUp(l, 2*uploadsPerHedge, time.Millisecond)
			before := store.throttled.Load()
			n.delayCalls(200 * time.Millisecond)
			c.commit(l, "a")
			return store.throttled.Load() > before
		}
		equal(c, "the first slow upload is throttled", isThrottled(), true)
		equal(c, "the next one is throttled", isThrottled(), false)
		time.Sleep(hedgePause)
		equal(c, "one after the pause is throttled", isThrottled(), true)
	})
}

func TestAutoIntervalFollowsTheStore(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct{ setting, upload, want time.Duration }{
		{AutoWALInterval, 2 * ms, 25 * ms},
		{AutoWALInterval, 30 * ms, 60 * ms},
		{AutoWALInterval, 80 * ms, 100 * ms},
		{40 * ms, 30 * ms, 40 * ms},
	} {
		simulate(t, func(c *cluster) {
			c.options.WALInterval = tt.setting
			n := c.start()
			l := n.own(0)
			n.warmUp(l, 3, tt.upload)
			equal(c, "latency when idle", elapsed(func() { c.commit(l, "a") }), idleLinger+tt.upload)
			equal(c, "time between commits", elapsed(func() { c.commit(l, "b") }), tt.want)
		})
	}
}
