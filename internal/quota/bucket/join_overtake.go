package bucket

// The oldest held connection is the nearest to its client's timeout. To find that a distant client has left
// takes several round trips, and by then the next one has left too. The whole rate can go unused in this way.
//
// So when a request proves abandoned and the bucket has no debt, the newest connections overtake the queue,
// paced by their sizes. The oldest keeps its turn, so a patient client waits no longer for it. All requests
// are charged, and a debt stops the overtaking, so the rate holds.
//
// Distant clients can also leave faster than the queue finds that out, one at a time. It would then grow
// without bound, and a patient client's wait with it. So a released request that proves abandoned also gives
// its place to one that is overdue.
const (
	// overdueWait is below Java's request timeout. A much shorter one would serve kafka-go's requests just
	// as they time out, which stores copies.
	overdueWait = 20 * Second

	overtakeSearch = 64 // connections that are looked at for one that may overtake
)

// releaseNewest lets connections overtake as far as the unused rate allows. The caller holds holdQueues.mu.
func (q *holdQueue) releaseNewest(b *Bucket, now int64) {
	lim := b.limit.Load()
	// Requests prove abandoned at uneven times, so the pace keeps some credit.
	paidAt := max(q.overtakesPaidAt, b.zeroAt.Load(), now-min(lim.burst, Second))
	e := q.mutes.Back()
	for range min(q.mutes.Len()-1, overtakeSearch) {
		if paidAt > now {
			return
		}
		if m := e.Value.(*Mute); m.held.canOvertake(now) {
			paidAt += lim.cost(m.held.size)
			q.overtakesPaidAt = paidAt
			q.overtake(m)
		}
		e = e.Prev()
	}
}

// releaseOverdue releases the oldest connection without a gap, if it is overdue. It allows for the debt
// that one overtaking request leaves. The caller holds holdQueues.mu.
func (q *holdQueue) releaseOverdue(b *Bucket, now int64) {
	e := q.mutes.Front()
	for e.Value.(*Mute).held.overtakes && e.Next() != nil {
		e = e.Next()
	}
	m := e.Value.(*Mute)
	overdue := now-m.held.since >= overdueWait
	littleDebt := b.zeroAt.Load()-now <= max(b.Cost(m.held.size, 1), Second)
	if overdue && littleDebt && m.held.canOvertake(now) {
		q.overtake(m)
	}
}

func (e *holdEntry) canOvertake(now int64) bool {
	return e.mayOvertake && !e.overtakes && now >= e.notBefore
}

func (q *holdQueue) overtake(m *Mute) {
	q.newestOvertaker = max(q.newestOvertaker, m.number)
	m.held.overtakes = true
	m.wake()
}

// AllowOvertaking lets a connection that Join holds be released before older ones.
func (m *Mute) AllowOvertaking() {
	if m.held == nil {
		return
	}
	h := &m.bucket.meter.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	m.held.mayOvertake = true
}

// Replace makes m stand for a shorter mute of its connection, which overtaking then does not evade.
// It must precede AllowOvertaking, and Done of the shorter mute.
func (m *Mute) Replace(shorter *Mute) {
	if m.held == nil {
		return
	}
	h := &m.bucket.meter.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	m.held.notBefore = max(m.held.notBefore, shorter.until)
	if shorter.held != nil {
		m.held.notBefore = max(m.held.notBefore, shorter.held.notBefore)
	}
}

// Overtaken reports whether a newer connection has been released ahead of its turn, also since the release
// of m. It may follow Done.
func (m *Mute) Overtaken() bool {
	h := &m.bucket.meter.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	return m.queue != nil && m.number < m.queue.newestOvertaker
}
