package quota

import (
	"maps"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

const (
	sustainedAfter       = time.Minute
	sustainedLogInterval = 10 * time.Minute
	// maxMuteGap tolerates samples that fall between two mutes of a throttled client.
	maxMuteGap = 3 * time.Second
)

// sustainedLog warns about entities that are throttled without a break. It belongs to
// the goroutine of Enforcer.Run.
type sustainedLog struct {
	e       *Enforcer
	periods map[*bucket.Bucket]mutedPeriod
	logged  map[string]time.Time // by entity
}

// mutedPeriod is a run of samples in which a bucket had a muted connection.
type mutedPeriod struct{ first, last time.Time }

func newSustainedLog(e *Enforcer) *sustainedLog {
	return &sustainedLog{e: e, periods: map[*bucket.Bucket]mutedPeriod{}, logged: map[string]time.Time{}}
}

// sample is called once per second.
func (s *sustainedLog) sample(now time.Time) {
	maps.DeleteFunc(s.periods, func(_ *bucket.Bucket, p mutedPeriod) bool { return now.Sub(p.last) > maxMuteGap })
	maps.DeleteFunc(s.logged, func(_ string, at time.Time) bool { return now.Sub(at) >= sustainedLogInterval })
	due := map[*bucket.Bucket]bool{}
	for _, b := range s.e.mutedBuckets() {
		switch p, ok := s.periods[b]; {
		case !ok:
			s.periods[b] = mutedPeriod{now, now}
		case now.Sub(p.first) >= sustainedAfter:
			s.periods[b], due[b] = mutedPeriod{now, now}, true
		default:
			s.periods[b] = mutedPeriod{p.first, now}
		}
	}
	if len(due) == 0 {
		return
	}
	for entity, kind := range s.e.bucketOwners(due) {
		if _, recent := s.logged[entity]; !recent {
			s.logged[entity] = now
			s.e.log.Warn("throttled continuously for a minute", zap.String("entity", entity), zap.Stringer("quota", kind))
		}
	}
}

// mutedBuckets returns the bucket of each active mute.
func (e *Enforcer) mutedBuckets() (all []*bucket.Bucket) {
	for _, m := range e.meters {
		all = append(all, m.MutedBuckets()...)
	}
	return all
}

// bucketOwners names the entities and shared limits that own the buckets.
func (e *Enforcer) bucketOwners(buckets map[*bucket.Bucket]bool) map[string]model.Kind {
	owners := map[string]model.Kind{}
	e.shared.mu.Lock()
	for l := range e.shared.limits {
		if buckets[l.bucket] {
			owners[l.scope+"="+l.name] = l.bucket.Kind()
		}
	}
	e.shared.mu.Unlock()
	e.mu.RLock()
	defer e.mu.RUnlock()
	for _, a := range e.accounts.all {
		for _, b := range a.buckets {
			if b != nil && buckets[b] {
				owners[a.owner.String()] = b.Kind()
			}
		}
	}
	return owners
}
