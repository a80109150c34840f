package remote

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/internal/limit/turns"
	"kaasd/internal/storage"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/object/objecttest"
	"kaasd/internal/storage/remote/wal"
	"kaasd/test/soak"
)

// neighborLoad has busy tenants beside a quiet one, which sends a small record every 20 ms.
type neighborLoad struct {
	name        string
	link        float64 // bytes per second; 0 is unlimited
	firstLink   float64 // if set, applies to the first third of the warm-up
	putTime     func(size int64, random *rand.Rand) time.Duration
	connections []int // of each busy tenant; each has five requests in flight
	request     int   // bytes
	interval    time.Duration
	checkpoints bool  // they use the link too
	window      int64 // at the start, if set
	warmUp      time.Duration
	length      time.Duration
	light       bool    // the first busy tenant sends the small records, on one connection
	gain        float64 // the least factor by which turns divide the quiet tenant's median
	keeps       float64 // the least part of the throughput; 0.9 by default
}

func nearStore(int64, *rand.Rand) time.Duration { return 10 * time.Millisecond }

// slowStreams is a near store that gives each upload 20 MB/s.
func slowStreams(size int64, _ *rand.Rand) time.Duration {
	return 10*time.Millisecond + time.Duration(size)*time.Second/20e6
}

// s3Standard follows test/bench/cluster/model, without the rare stalls that would decide a short run.
func s3Standard(size int64, random *rand.Rand) time.Duration {
	mebibytes := float64(size) / (1 << 20)
	median := 30 + 80*min(mebibytes, 0.5) + 15*max(mebibytes-0.5, 0)
	return time.Duration(median * math.Exp(0.35*random.NormFloat64()) * float64(time.Millisecond))
}

// modeledBucket delays uploads and discards them.
type modeledBucket struct {
	object.Bucket
	load neighborLoad
	link objecttest.Link
	puts atomic.Int64 // of the WAL

	mu     sync.Mutex
	random *rand.Rand
}

type discardingBucket struct{ object.Bucket }

func (discardingBucket) Put(context.Context, string, io.ReaderAt, int64) error { return nil }

func (b *modeledBucket) Put(ctx context.Context, name string, content io.ReaderAt, size int64) error {
	if strings.HasPrefix(name, wal.ObjectPrefix) {
		b.puts.Add(1)
	} else if !b.load.checkpoints {
		return nil
	}
	b.mu.Lock()
	delay := b.load.putTime(size, b.random)
	b.mu.Unlock()
	if !ctxtime.Sleep(ctx, delay) {
		return ctx.Err()
	}
	return b.link.Put(ctx, name, content, size)
}

func tenantNamed(name string) turns.Tenant { return turns.Tenant{Pool: name, Weight: 1} }

// produce admits and appends a batch as the Produce handler does.
func (n *node) produce(tenant string, l storage.Log, b record.Batch) (next int64) {
	return n.produceOn(nil, tenant, l, b)
}

// produceOn is produce for a connection with several requests.
func (n *node) produceOn(flow *turns.Flow, tenant string, l storage.Log, b record.Batch) (next int64) {
	if turn, done := n.AdmitProduce(tenantNamed(tenant), flow, len(b)); turn != nil {
		defer done()
		<-turn
	}
	n.c.must(n.WaitForCapacity(n.c.Context()))
	a, err := l.Append(b, time.Now())
	n.c.must(err)
	return a.NextOffset
}

type neighborResult struct {
	p50, p99 time.Duration // of the quiet tenant
	rates    []float64     // MB/s of each busy tenant
	total    float64
	puts     float64 // per second
}

func (r neighborResult) String() string {
	return fmt.Sprintf("p50 %d ms, p99 %d ms, %.1f MB/s, %.1f PUT/s", r.p50.Milliseconds(), r.p99.Milliseconds(), r.rates, r.puts)
}

// saturate keeps five requests in flight until ctx ends.
func (n *node) saturate(ctx context.Context, tenant string, l storage.Log, size int, committed *atomic.Int64) {
	var requests sync.WaitGroup
	defer requests.Wait()
	b := batchOf(strings.Repeat("x", size))
	var flow turns.Flow
	inFlight := make(chan struct{}, 5)
	for inFlight <- struct{}{}; ctx.Err() == nil; inFlight <- struct{}{} {
		next := n.produceOn(&flow, tenant, l, b)
		requests.Go(func() {
			n.c.must(l.Wait(n.c.Context(), next))
			committed.Add(int64(size))
			<-inFlight
		})
	}
}

// sampleOwnLatency is sampleLatency for a connection of a busy tenant, which does not wait for its
// responses. It sends 200 requests per second.
func (n *node) sampleOwnLatency(flow *turns.Flow, l storage.Log, length time.Duration) []time.Duration {
	const period = 5 * time.Millisecond
	var requests sync.WaitGroup
	waits := make([]time.Duration, length/period)
	start := time.Now()
	for i := range waits {
		sent := start.Add(period * time.Duration(i))
		time.Sleep(time.Until(sent))
		next := n.produceOn(flow, "0", l, batchOf(strings.Repeat("q", 250)))
		requests.Go(func() {
			n.c.must(l.Wait(n.c.Context(), next))
			waits[i] = time.Since(sent)
		})
	}
	requests.Wait()
	slices.Sort(waits)
	return waits
}

// sampleLatency returns the sorted waits of the quiet tenant.
func (n *node) sampleLatency(l storage.Log, length time.Duration) []time.Duration {
	const period = 20 * time.Millisecond
	var requests sync.WaitGroup
	waits := make([]time.Duration, length/period)
	for i := range waits {
		requests.Go(func() {
			waits[i] = elapsed(func() { n.c.must(l.Wait(n.c.Context(), n.produce("quiet", l, batchOf("q")))) })
		})
		time.Sleep(period)
	}
	requests.Wait()
	slices.Sort(waits)
	return waits
}

func (load neighborLoad) run(c *cluster) (r neighborResult) {
	if load.connections == nil {
		load.connections = []int{8}
	}
	load.request = cmp.Or(load.request, 1e6)
	load.length = cmp.Or(load.length, 15*time.Second)
	warmUp := cmp.Or(load.warmUp, 6*time.Second)
	bucket := &modeledBucket{Bucket: c.bucket, load: load, random: rand.New(rand.NewPCG(1, 2))}
	bucket.link.Bucket = discardingBucket{}
	c.wrapBucket = func(object.Bucket) object.Bucket { return bucket }
	c.options.CacheBytes = 2 << 30
	if load.interval != 0 {
		c.options.WALInterval = load.interval
	}
	n := c.start()
	logs := n.ownAll(5)
	w := n.session.Load().writer
	w.mu.Lock()
	w.admission.window.bytes = cmp.Or(load.window, maxWindow)
	w.mu.Unlock()
	sample := n.sampleLatency
	first := "quiet"
	if load.light {
		var flow turns.Flow
		sample = func(l storage.Log, length time.Duration) []time.Duration { return n.sampleOwnLatency(&flow, l, length) }
		first = "0"
	}
	c.must(logs[0].Wait(c.Context(), n.produce(first, logs[0], batchOf("q"))))
	ctx, stop := context.WithCancel(c.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	bucket.link.SetSpeed(max(load.firstLink, load.link))
	time.AfterFunc(warmUp/3, func() { bucket.link.SetSpeed(load.link) })
	committed := make([]atomic.Int64, len(load.connections))
	for tenant, connections := range load.connections {
		for i := range connections {
			clients.Go(func() { n.saturate(ctx, fmt.Sprint(tenant), logs[1+i%4], load.request, &committed[tenant]) })
		}
	}
	sample(logs[0], warmUp)
	start := time.Now()
	bucket.puts.Store(0)
	for i := range committed {
		committed[i].Store(0)
	}
	waits := sample(logs[0], load.length)
	seconds := time.Since(start).Seconds()
	r = neighborResult{p50: waits[len(waits)/2], p99: waits[len(waits)*99/100], puts: float64(bucket.puts.Load()) / seconds}
	for i := range committed {
		r.rates = append(r.rates, float64(committed[i].Load())/1e6/seconds)
		r.total += r.rates[i]
	}
	return r
}

// Each load runs without and with turns, and copies gigabytes.
//
// Measured with 0.8.0 in virtual time, without and then with turns.
//
//	store                                      quiet p50, ms  neighbor's MB/s  WAL PUTs per second
//	10 ms away at 40 MB/s, with checkpoints    1,523; 214     15; 21           41; 40
//	10 ms away at 40 MB/s, wal.interval=auto   671; 664       36; 36           14; 14
//	the S3 model without stalls, at 40 MB/s    1,870; 370     20; 38           42; 31
//	that model on an unlimited link            188; 190       165; 162         56; 56
func TestQuietTenantBesideBusyOnes(t *testing.T) {
	soak.Only(t)
	for _, load := range []neighborLoad{
		{name: "link", link: 40e6, putTime: nearStore, gain: 4},
		{name: "link-checkpoints", link: 40e6, putTime: nearStore, length: 52 * time.Second, checkpoints: true, gain: 4},
		{name: "link-auto", link: 40e6, putTime: nearStore, interval: AutoWALInterval, gain: 0.9},
		{name: "link-250ms", link: 40e6, putTime: nearStore, interval: 250 * time.Millisecond, gain: 0.9},
		{name: "link-two", link: 40e6, putTime: nearStore, connections: []int{4, 32}, request: 2e5, gain: 4},
		{name: "link-drops", link: 40e6, firstLink: 400e6, putTime: nearStore, gain: 4},
		{name: "link-s3", link: 40e6, putTime: s3Standard, gain: 3},
		{name: "s3", putTime: s3Standard, gain: 0.8},
		{name: "s3-two", putTime: s3Standard, connections: []int{16, 64}, gain: 1.3},
		{name: "slow-streams", putTime: slowStreams, connections: []int{16}, gain: 2.5, keeps: 0.78},
	} {
		t.Run(load.name, func(t *testing.T) {
			var without, with neighborResult
			simulate(t, func(c *cluster) {
				c.options.NoTurns = true
				without = load.run(c)
			})
			simulate(t, func(c *cluster) { with = load.run(c) })
			t.Logf("\nwithout turns: %v\nwith turns:    %v", without, with)
			if got := float64(without.p50) / float64(with.p50); got < load.gain {
				t.Errorf("turns divide the wait by %.2f, want at least %g", got, load.gain)
			}
			for _, rate := range with.rates {
				if want := cmp.Or(load.keeps, 0.9) * without.total / float64(len(with.rates)); rate < want {
					t.Errorf("a busy tenant got %.1f MB/s, want at least %.1f", rate, want)
				}
			}
		})
	}
}
