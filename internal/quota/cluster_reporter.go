package quota

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/ledger"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
)

// Cluster connects the Reporters of all brokers. It must be safe for concurrent use.
type Cluster interface {
	// Brokers returns the number of live brokers.
	Brokers() int
	// Coordinator returns the broker whose ledger holds the named budget, if any.
	Coordinator(name string) (kafka.BrokerID, bool)
	// Report calls Reporter.Receive on a broker, which may be this one.
	Report(ctx context.Context, coordinator kafka.BrokerID, reports []ledger.Report) ([]ledger.Share, error)
}

// Reporter turns the byte rates of an Enforcer's quotas, pools and topic rules into
// budgets for the whole cluster. It reports the active buckets to their coordinators
// and installs the shares that they return, so no charge waits for the network. A
// bucket without a share has an equal part of its budget.
type Reporter struct {
	enforcer *Enforcer
	cluster  Cluster
	metrics  *reporterMetrics

	// Only Run's goroutine uses these.
	active    map[*bucket.Bucket]*bucket.Reported
	maxActive int
	scannedAt int64                   // ticks
	raised    map[*bucket.Bucket]bool // buckets whose mutes must be woken

	mu     sync.Mutex
	ledger *ledger.Ledger
}

// NewReporter returns a Reporter whose state takes at most memory bytes. reg may be nil.
func NewReporter(e *Enforcer, c Cluster, memory int64, reg prometheus.Registerer) *Reporter {
	entries := int(memory / limit.QuotaShareBytes)
	return &Reporter{
		enforcer: e, cluster: c, metrics: newReporterMetrics(reg),
		active: map[*bucket.Bucket]*bucket.Reported{}, maxActive: entries, raised: map[*bucket.Bucket]bool{},
		ledger: ledger.New(entries),
	}
}

// Receive records a broker's reports and returns a share for each. It is safe for
// concurrent use.
func (r *Reporter) Receive(from kafka.BrokerID, reports []ledger.Report) []ledger.Share {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, shares := time.Now(), make([]ledger.Share, len(reports))
	for i, report := range reports {
		shares[i] = r.ledger.Report(from, report, now)
	}
	return shares
}

func (r *Reporter) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ledger.Expire(time.Now())
	r.metrics.entries.Set(float64(r.ledger.Len()))
}

// reportBatch is one call to a coordinator. Its slices have the same order.
type reportBatch struct {
	coordinator kafka.BrokerID
	at          int64 // ticks
	buckets     []*bucket.Reported
	reports     []ledger.Report
	shares      []ledger.Share // nil if the call failed
}

// Run reports until ctx ends. Each coordinator has at most one call in flight, and a
// slow one does not delay the others.
func (r *Reporter) Run(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	inFlight, done := map[kafka.BrokerID]bool{}, make(chan *reportBatch)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-timer.C:
			timer.Reset(ledger.Interval)
			r.expire()
			for id, batch := range r.collect() {
				if !inFlight[id] {
					inFlight[id] = true
					calls.Go(func() { r.send(ctx, batch, done) })
				}
			}
		case batch := <-done:
			delete(inFlight, batch.coordinator)
			r.apply(batch)
		}
		r.wakeRaised()
	}
}

func (r *Reporter) send(ctx context.Context, batch *reportBatch, done chan<- *reportBatch) {
	callCtx, cancel := context.WithTimeout(ctx, ledger.Timeout)
	defer cancel()
	if shares, err := r.cluster.Report(callCtx, batch.coordinator, batch.reports); err == nil && len(shares) == len(batch.reports) {
		batch.shares = shares
	}
	select {
	case done <- batch:
	case <-ctx.Done():
	}
}

// collect scans the buckets and returns the reports of the active ones by coordinator.
func (r *Reporter) collect() map[kafka.BrokerID]*reportBatch {
	e := r.enforcer
	now, batches, fallbacks := e.ticksOf(time.Now()), map[kafka.BrokerID]*reportBatch{}, 0
	e.eachClusterRate(r.beginScan(now), func(b clusterRate) {
		c, fallback := r.scan(b, now)
		if fallback {
			fallbacks++
		}
		if c == nil {
			return
		}
		if id, ok := r.cluster.Coordinator(c.Name); ok {
			if batches[id] == nil {
				batches[id] = &reportBatch{coordinator: id, at: now}
			}
			batch := batches[id]
			batch.buckets, batch.reports = append(batch.buckets, c), append(batch.reports, c.Report())
		}
	})
	// The scan did not visit the buckets that were evicted, are unlimited or have long been full.
	maps.DeleteFunc(r.active, func(_ *bucket.Bucket, c *bucket.Reported) bool { return c.ScannedAt != now })
	r.metrics.active.Set(float64(len(r.active)))
	r.metrics.fallback.Set(float64(fallbacks))
	return batches
}

// beginScan updates the number of brokers and returns a time. The scan can skip the buckets that
// have been full since then, as most have with many users. Such a bucket has no
// share, and an earlier scan has given it its equal part.
func (r *Reporter) beginScan(now int64) (oldest int64) {
	e, brokers := r.enforcer, int32(max(r.cluster.Brokers(), 1))
	visitAll := now-r.scannedAt > bucket.ShareTimeout
	r.scannedAt = now
	for _, m := range e.meters[:model.Directions] {
		visitAll = m.SetBrokers(brokers) || visitAll
	}
	if visitAll {
		return now - bucket.FarPast
	}
	return now - bucket.InactiveAfter
}

// scan activates or deactivates a bucket, and gives it an equal part of its budget
// unless it has a share. c is nil for an inactive bucket. fallback is set if the
// bucket is in use and a share is overdue.
func (r *Reporter) scan(rate clusterRate, now int64) (c *bucket.Reported, fallback bool) {
	b := rate.bucket
	if c = r.active[b]; c == nil {
		b.UseEqualPart(now)
		used := b.WasRecentlyCharged(rate.counter(), now)
		// Pools and topic rules always fit, because the policy file bounds them.
		isInPolicy := rate.shared != nil && rate.shared.scope != report.ScopeQuota
		fits := isInPolicy || len(r.active) < r.maxActive
		if !used || !fits {
			return nil, used
		}
		c = bucket.NewReported(b, rate.name(), rate.counter(), now)
		r.active[b] = c
	}
	if !c.Scan(now) {
		delete(r.active, b)
		b.Deactivate(now)
		return nil, false
	}
	if c.Fallback && c.UseEqualPart(now) {
		r.raised[b] = true
	}
	return c, c.Fallback
}

func (r *Reporter) apply(batch *reportBatch) {
	e := r.enforcer
	e.shared.mu.Lock()
	defer e.shared.mu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	e.observer.mu.Lock()
	defer e.observer.mu.Unlock()
	now := e.ticksOf(time.Now())
	if now-batch.at > bucket.ShareTimeout { // this process was paused
		return
	}
	for i, share := range batch.shares {
		if c := batch.buckets[i]; r.active[c.Bucket] == c && c.Apply(batch.reports[i], share, batch.at, now) {
			r.raised[c.Bucket] = true
		}
	}
}

func (r *Reporter) wakeRaised() {
	for _, m := range r.enforcer.meters[:model.Directions] {
		m.WakeBuckets(r.raised)
	}
	clear(r.raised)
}
