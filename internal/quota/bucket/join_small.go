package bucket

// A program that opens a connection for each record cannot wait for the debt of its user's bulk producers.
// Small first requests therefore pass the held connections, within a part of the rate. They are charged
// like all others, so the rate holds, and the other connections keep the rest of it.
const (
	// smallJoinParts makes that part a quarter.
	smallJoinParts = 4
	// smallJoinCredit is how much of the part may be used at once.
	smallJoinCredit = Second
	// A request is small if the remaining credit covers this many like it, so a smaller one still finds room.
	smallJoinRoom = 4
)

// admitSmall reports whether a first request of size units need not wait, and if so takes its credit.
// The caller holds holdQueues.mu.
func (l *rateLimit) admitSmall(size int, now int64) bool {
	owed := max(l.smallJoinsPaidAt.Load()-now, 0)
	cost := l.cost(size * smallJoinParts)
	if size == 0 || cost > (smallJoinCredit-owed)/smallJoinRoom {
		return false
	}
	l.smallJoinsPaidAt.Store(now + owed + cost)
	return true
}
