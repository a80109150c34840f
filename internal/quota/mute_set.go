package quota

import "sync"

// muteSet holds the active mutes of one kind, so that a quota change can wake the
// affected ones.
type muteSet struct {
	mu  sync.Mutex
	all []*bucketMute
}

func (s *muteSet) add(m *bucketMute) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m.index = int32(len(s.all))
	s.all = append(s.all, m)
}

func (s *muteSet) remove(m *bucketMute) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.all[len(s.all)-1]
	s.all[m.index], last.index = last, m.index
	s.all[len(s.all)-1] = nil
	s.all = s.all[:len(s.all)-1]
}

// mutedCount returns the number of muted connections.
func (m *meter) mutedCount() int {
	m.mutes.mu.Lock()
	defer m.mutes.mu.Unlock()
	return len(m.mutes.all)
}

// mutedBuckets returns the bucket of each mute.
func (m *meter) mutedBuckets() (all []*bucket) {
	m.mutes.each(func(mute *bucketMute) { all = append(all, mute.bucket) })
	return all
}

// wakeClients signals the mutes of the selected clients. Call it after a change has
// taken effect.
func (m *meter) wakeClients(selected func(user, clientID string) bool) {
	m.mutes.each(func(mute *bucketMute) {
		if selected(mute.conn.Client()) {
			mute.wake()
		}
	})
}

// wakeBuckets signals the mutes of the given buckets.
func (m *meter) wakeBuckets(buckets map[*bucket]bool) {
	if len(buckets) == 0 {
		return
	}
	m.mutes.each(func(mute *bucketMute) {
		if buckets[mute.bucket] {
			mute.wake()
		}
	})
}

func (s *muteSet) each(visit func(*bucketMute)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.all {
		visit(m)
	}
}
