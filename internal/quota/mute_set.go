package quota

import "sync"

// muteSet holds the active mutes of one kind, so that a quota change can wake the
// affected ones.
type muteSet struct {
	mu  sync.Mutex
	all []*Mute
}

func (s *muteSet) add(m *Mute) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m.index = int32(len(s.all))
	s.all = append(s.all, m)
}

func (s *muteSet) remove(m *Mute) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.all[len(s.all)-1]
	s.all[m.index], last.index = last, m.index
	s.all[len(s.all)-1] = nil
	s.all = s.all[:len(s.all)-1]
}

func (s *muteSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all)
}

// wake signals the mutes whose clients are affected by a change. The caller has already
// incremented the generation.
func (s *muteSet) wake(changed *scope) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.all {
		if changed.includesClient(m.client) {
			m.wake()
		}
	}
}

// wakeBuckets signals the mutes of the given buckets.
func (s *muteSet) wakeBuckets(buckets map[*bucket]bool) {
	if len(buckets) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.all {
		if buckets[m.bucket] {
			m.wake()
		}
	}
}
