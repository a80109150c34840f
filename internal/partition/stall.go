package partition

import (
	"sync"
	"time"

	"kaasd/internal/storage"
)

// stallTracker measures how long open transactions hold last stable offsets back.
// It samples when metrics are scraped, so it costs the data path nothing.
type stallTracker struct {
	store storage.Store

	mu     sync.Mutex
	stalls map[storage.Partition]stall // at the last sample
}

type stall struct {
	lastStable int64
	since      time.Time
}

// sample returns the longest current stall.
func (t *stallTracker) sample(now time.Time) (longest time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	current := map[storage.Partition]stall{}
	for _, p := range t.store.Unstable() {
		log, ok := t.store.Lookup(p.TopicPartition, p.ID)
		if !ok {
			continue
		}
		o := log.Offsets()
		if o.LastStable >= o.HighWatermark {
			continue
		}
		s, known := t.stalls[p]
		if !known || s.lastStable != o.LastStable {
			s = stall{o.LastStable, now}
		}
		current[p], longest = s, max(longest, now.Sub(s.since))
	}
	t.stalls = current
	return longest
}
