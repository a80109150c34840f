package partition

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

const (
	roundInterval       = time.Second
	deletionLogInterval = time.Hour // for each topic

	// A deletion waits for a sync on a single node, and for a PUT and etcd in a cluster.
	localShrinkers  = 4
	remoteShrinkers = 64
)

// topicRetention is what a topic keeps between the rounds of total retention.
type topicRetention struct {
	storage.Total
	loggedAt atomic.Pointer[time.Time]
}

// follow also keeps segments small for an observed total, because it may be enforced next.
func (r *topicRetention) follow(total stored.TopicTotal) {
	if total.Covers() {
		r.Bytes.Store(total.Bytes)
	} else {
		r.Bytes.Store(0)
	}
}

func (r *topicRetention) mayLog(now time.Time) bool {
	last := r.loggedAt.Load()
	if last != nil && now.Sub(*last) < deletionLogInterval {
		return false
	}
	return r.loggedAt.CompareAndSwap(last, &now)
}

// TotalRetention returns this broker's part of a stored tenant's total retention, or of the broker's
// own for an empty name. It returns nil if there is no such total.
func (m *Manager) TotalRetention(tenant string) *stored.RetentionStatus {
	total, topics := m.meta.Image().TotalRetention(tenant)
	if total.Bytes == 0 {
		return nil
	}
	s := &stored.RetentionStatus{Limit: total.Bytes}
	for _, t := range topics {
		if t.Settings.ExemptBy == "" {
			s.Used += m.TopicSize(t)
		} else {
			s.Exempt += m.TopicSize(t)
		}
	}
	return s
}

// DelayLargeDeletion gives the operator time to correct a mistyped log.retention.total.bytes, if
// the topics hold more than twice as much. Call it before Run.
func (m *Manager) DelayLargeDeletion(wait time.Duration) {
	s := m.TotalRetention("")
	if s == nil || s.Used <= 2*s.Limit {
		return
	}
	m.keepAllUntil = time.Now().Add(wait)
	m.log.Warn("the topics hold more than twice log.retention.total.bytes, so most of their records will be deleted after a wait "+
		"(if the setting is wrong, stop the broker now)",
		zap.String("size", tenant.Storage.Format(s.Used)), zap.String("total", tenant.Storage.Format(s.Limit)), zap.Stringer("wait", wait))
}

func (m *Manager) runTotalRetention(ctx context.Context) {
	for next := time.Now().Add(roundInterval); ctxtime.Sleep(ctx, time.Until(next)); {
		next = time.Now().Add(roundInterval)
		m.applyCuts(ctx, m.planCuts())
	}
}

// planCuts begins a round.
func (m *Manager) planCuts() (cuts []cut) {
	totals := m.measureTotals()
	m.deleted.follow(totals)
	isDelayed := time.Now().Before(m.keepAllUntil)
	for _, total := range totals {
		used := total.used()
		for _, t := range total.topics {
			t.retention.Used.Store(used)
		}
		if used > total.Bytes && !total.Observed && !isDelayed {
			cuts = total.appendCuts(cuts)
		}
	}
	return cuts
}

// applyCuts ends a round. What it cannot begin within roundInterval is left to the next one, which has
// newer sizes. It starts at a random log, so that this never hits the same logs.
func (m *Manager) applyCuts(ctx context.Context, cuts []cut) {
	if len(cuts) == 0 {
		return
	}
	first := rand.IntN(len(cuts))
	ctx, cancel := context.WithTimeout(ctx, tenant.MaxSizesAge)
	defer cancel()
	beginning, stop := context.WithTimeout(ctx, roundInterval)
	defer stop()
	workers := localShrinkers
	if m.holdings.ledger.IsClustered() {
		workers = remoteShrinkers
	}
	var taken atomic.Int64
	var running sync.WaitGroup
	for range min(workers, len(cuts)) {
		running.Go(func() {
			for beginning.Err() == nil {
				i := int(taken.Add(1)) - 1
				if i >= len(cuts) {
					return
				}
				m.applyCut(ctx, &cuts[(first+i)%len(cuts)])
			}
		})
	}
	running.Wait()
}

func (m *Manager) applyCut(ctx context.Context, c *cut) {
	deleted := c.log.Shrink(ctx, c.share, c.total.holds)
	if deleted == 0 {
		return
	}
	m.deleted.byTenant[c.total.Tenant].Add(float64(deleted))
	if c.topic.retention.mayLog(time.Now()) {
		m.log.Info("total retention is deleting the oldest records of a topic",
			zap.String("topic", c.topic.Name), zap.String("tenant", c.total.Tenant),
			zap.String("size", tenant.Storage.Format(c.topic.size())), zap.String("total", tenant.Storage.Format(c.total.Bytes)))
	}
}
