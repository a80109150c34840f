package quota

import (
	"maps"
	"sync"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// An observed quota counts the bytes that it would delay, and changes nothing for any client. It has
// no account, so it hides no enforced quota and takes none of their token buckets. Each owner gets a
// sharedLimit in observe mode instead, as a pool does.

// observedLimits holds the token buckets of observed quotas. They are created when a client needs one.
type observedLimits struct {
	mu     sync.Mutex // also serializes changes of the buckets' limits
	limits map[peaks.TrialKey]*observedLimit
	trials peaks.Trials
	series report.ExcessSeries
}

type observedLimit struct {
	*sharedLimit
	history         report.ExcessHistory
	quota           peaks.Trial // its value
	allowed, excess int64       // what the trial has of its counters
}

// bindObserved returns the limit that counts a client's excess, or nil. The caller holds mu.
func (e *Enforcer) bindObserved(user, clientID string, k model.Kind) *sharedLimit {
	if e.base.observedCount == 0 {
		return nil
	}
	q := e.present().limits(clientEntity(user, clientID), &e.model.Keys[k]).observed
	if !q.isSet() {
		return nil
	}
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	key := peaks.TrialKey{Owner: e.model.OwnerFor(q.entity, user, clientID), Kind: k}
	isFull := len(o.limits)+e.accounts.unconfigured() >= e.options.maxUnconfigured()
	if o.limits[key] == nil && isFull && model.HasDefault(q.entity) {
		key.Owner = q.entity // the overflow bucket, as in ensureBucket
	}
	now := e.ticksOf(time.Now())
	l, exists := o.limits[key]
	if !exists {
		l = &observedLimit{sharedLimit: newSharedLimit(e.meters[k], report.ScopeQuota, key.Owner.String(), now)}
		o.limits[key] = l
	}
	l.start(e.trialOf(q, k), now)
	return l.sharedLimit
}

// observe charges n bytes to the client's observed quota, and returns their excess. It must follow
// a call of c.bucket, which notices a change of the quotas.
func (c *Client) observe(k model.Kind, n int, now int64) (excess int) {
	if l := c.observed[k].Load(); l != nil {
		_, excess = l.charge(n, 0, now)
	}
	return excess
}

// sampleObserved updates the rates of observed quotas, and evicts their token buckets by the rules of sweep.
func (e *Enforcer) sampleObserved(now int64) {
	e.mu.RLock()
	free := e.options.maxUnconfigured() - e.accounts.unconfigured()
	e.mu.RUnlock()
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	e.flushTrials(time.Now())
	before, after := len(o.limits), e.options.Idle
	isCrowded := before >= free*3/4
	maps.DeleteFunc(o.limits, func(key peaks.TrialKey, l *observedLimit) bool {
		l.traffic.Sample(now)
		idle := l.bucket.Idle(now)
		evict := idle >= after || isCrowded && idle >= time.Minute
		if evict {
			o.series.Drop(l.excessOf(key.Kind))
		}
		return evict
	})
	if len(o.limits) < before {
		e.generation.Add(1)
	}
}

func (l *observedLimit) excessOf(k model.Kind) report.Excess {
	return report.Excess{Name: l.name, Kind: k, Bytes: l.traffic.Excess(), History: &l.history}
}

// scrapeExcess returns the series of observed quotas.
func (e *Enforcer) scrapeExcess(now time.Time) []report.Excess {
	o := &e.observer
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.series.Scrape(e.options.MaxEntities, now, func(yield func(report.Excess) bool) {
		for key, l := range o.limits {
			if !yield(l.excessOf(key.Kind)) {
				return
			}
		}
	})
}

// rate returns the bytes per second that an observed quota counts.
func (o *observedLimits) rate(key peaks.TrialKey, c bucket.Clock, now int64) float64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	if l := o.limits[key]; l != nil {
		return l.traffic.Status(c, now).Rate
	}
	return 0
}
