package bucket

import (
	"sync"
)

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

// MutedCount returns the number of muted connections.
func (m *Meter) MutedCount() int {
	m.mutes.mu.Lock()
	defer m.mutes.mu.Unlock()
	return len(m.mutes.all)
}

// MutedBuckets returns the bucket of each mute.
func (m *Meter) MutedBuckets() (all []*Bucket) {
	m.mutes.each(func(mute *Mute) { all = append(all, mute.bucket) })
	return all
}

// WakeClients signals the mutes of the selected clients. Call it after a change has
// taken effect.
func (m *Meter) WakeClients(selected func(user, clientID string) bool) {
	m.mutes.each(func(mute *Mute) {
		if selected(mute.conn.Client()) {
			mute.wake()
		}
	})
}

// WakeBuckets signals the mutes of the given buckets.
func (m *Meter) WakeBuckets(buckets map[*Bucket]bool) {
	if len(buckets) == 0 {
		return
	}
	m.mutes.each(func(mute *Mute) {
		if buckets[mute.bucket] {
			mute.wake()
		}
	})
}

func (s *muteSet) each(visit func(*Mute)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.all {
		visit(m)
	}
}
