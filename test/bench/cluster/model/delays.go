package model

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"
)

const mib = 1 << 20

// Delays draws the durations of calls, each independent of the others. The medians follow
// public measurements of S3 Standard. The stalls and etcd are assumptions. It is safe for
// concurrent use.
type Delays struct {
	mu  sync.Mutex
	rng *rand.Rand
}

// NewDelays returns one of the independent streams of a seed.
func NewDelays(seed, stream uint64) *Delays {
	return &Delays{rng: rand.New(rand.NewPCG(seed, stream))}
}

// Put has a median of 30 ms, which rises to 70 ms at 512 KiB and then by 15 ms per MiB.
func (d *Delays) Put(size int64) time.Duration {
	mebibytes := float64(size) / mib
	median := 30 + 80*min(mebibytes, 0.5) + 15*max(mebibytes-0.5, 0)
	return milliseconds(d.logNormal(median, 0.35) + d.stall())
}

// Get has a median of 25 ms, plus 12.5 ms per MiB.
func (d *Delays) Get(size int64) time.Duration {
	return milliseconds(d.logNormal(25, 0.45) + 12.5*float64(size)/mib + d.stall())
}

// Etcd has a median of 5 ms.
func (d *Delays) Etcd() time.Duration { return milliseconds(d.logNormal(5, 0.4)) }

func (d *Delays) logNormal(median, sigma float64) float64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return median * math.Exp(sigma*d.rng.NormFloat64())
}

// stall returns 100 to 1,000 ms, log-uniform, for 1% of the calls.
func (d *Delays) stall() float64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.rng.Float64() >= 0.01 {
		return 0
	}
	return 100 * math.Pow(10, d.rng.Float64())
}

func milliseconds(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }
