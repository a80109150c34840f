package share

import (
	"math"
	"slices"
	"time"

	"kaasd/internal/kafka"
)

// Share session epochs with a special meaning.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// ErrNoSession makes a client open a new session.
var ErrNoSession = kafka.Errorf(kafka.ShareSessionNotFound, "the share session does not exist")

// session holds the partitions that a member fetches, and owns its locks.
type session struct {
	sessionKey
	connection uint64 // that sent the last request
	epoch      int32  // of the next request
	generation int    // rises when the session is reopened or closed
	partitions []Key  // sorted
	served     Key    // the partition that delivered records last
	changed    chan struct{}
	muted      muteTimer

	// Zero unless the session is relayed.
	token   uint64 // of the last request
	expires time.Time
}

// Handle refers to a session until it is closed or reopened.
type Handle struct {
	session    *session
	generation int
	connection uint64
}

func (h Handle) valid() bool { return h.generation == h.session.generation }

// Changed is signaled when the results of the last Locate may be outdated for a reason
// other than an append. It is safe for concurrent use.
func (h Handle) Changed() <-chan struct{} { return h.session.changed }

// Wake signals Changed. It is safe for concurrent use.
func (h Handle) Wake() { h.session.wake() }

// Request holds what ShareFetch and ShareAcknowledge have in common.
type Request struct {
	MemberID    string
	Epoch       int32
	Connection  uint64
	Relay       Relay
	Renews      bool // Acks may contain Renew
	Add, Forget []Key
	Acks        []PartitionAcks
}

// Check validates the fields that do not depend on a group.
func (r *Request) Check() error {
	if r.Epoch == OpenEpoch && len(r.Acks) > 0 {
		return kafka.Errorf(kafka.InvalidRequest, "a request that opens a share session cannot acknowledge records")
	}
	return checkMemberID(r.MemberID)
}

// Sessions returns the number of open sessions.
func (g *Group) Sessions() int { return len(g.sessions) }

// Begin opens, advances or closes a session, applies the acknowledgements, and stores
// their results in r.Acks. After an error, nothing has changed.
func (g *Group) Begin(env *Env, r *Request) (Handle, error) {
	s, err := g.findSession(env, r)
	if err == nil && r.Epoch != CloseEpoch {
		err = g.updateSession(env, s, r)
	}
	if err != nil {
		return Handle{}, err
	}
	for i := range r.Acks {
		if a := &r.Acks[i]; a.Err == nil {
			a.Err = g.acknowledge(env, s, a, r.Renews)
		}
	}
	h := Handle{s, s.generation, r.Connection}
	if r.Epoch == CloseEpoch {
		g.closeSession(s)
	}
	return h, nil
}

func (g *Group) findSession(env *Env, r *Request) (*session, error) {
	key := r.Relay.sessionKey(r.MemberID)
	opensOrCloses := r.Epoch == OpenEpoch || r.Epoch == CloseEpoch
	switch s := g.sessions[key]; {
	case s != nil && (opensOrCloses || r.Epoch == s.epoch):
		return s, nil
	case s != nil:
		return nil, kafka.Errorf(kafka.InvalidShareSessionEpoch, "got share session epoch %d, expected %d", r.Epoch, s.epoch)
	case r.Epoch != OpenEpoch:
		return nil, ErrNoSession
	case !env.ReserveSession():
		return nil, kafka.Errorf(kafka.ShareSessionLimitReached, "the broker has reached group.share.max.share.sessions=%d", env.Config.Share.MaxSessions)
	}
	return &session{sessionKey: key, changed: make(chan struct{}, 1)}, nil
}

// updateSession applies a request's epoch and partitions. Reopening keeps the locks.
func (g *Group) updateSession(env *Env, s *session, r *Request) error {
	partitions := r.apply(s.partitions)
	growth := keySize * int64(len(partitions)-len(s.partitions))
	if g.sessions[s.sessionKey] == nil {
		growth += sessionSize
	}
	if growth > 0 && !env.Reserve(growth) {
		return kafka.Errorf(kafka.ShareSessionLimitReached, "the memory budget for group members is exhausted (memory.limit)")
	}
	if r.Epoch == OpenEpoch {
		s.invalidateHandles()
	}
	s.partitions = partitions
	s.connection = r.Connection
	s.epoch = r.Epoch%math.MaxInt32 + 1
	s.token = r.Relay.Token
	g.keepAlive(env, s)
	g.sessions[s.sessionKey] = s
	g.sessionBytes += growth
	return nil
}

// apply returns a session's partitions after the request. It does not modify current.
func (r *Request) apply(current []Key) []Key {
	if r.Epoch == OpenEpoch {
		current = nil
	}
	if len(r.Forget) == 0 && !slices.ContainsFunc(r.Add, func(k Key) bool { return !containsKey(current, k) }) {
		return current
	}
	next := slices.Concat(current, r.Add)
	slices.SortFunc(next, Key.Compare)
	slices.SortFunc(r.Forget, Key.Compare)
	next = slices.DeleteFunc(slices.Compact(next), func(k Key) bool { return containsKey(r.Forget, k) })
	return append([]Key(nil), next...) // drops spare capacity
}

func containsKey(sorted []Key, k Key) bool {
	_, found := slices.BinarySearchFunc(sorted, k, Key.Compare)
	return found
}

// FetchOrder returns the partitions of a session in round-robin order.
func (*Group) FetchOrder(h Handle) []Key {
	s := h.session
	first, found := slices.BinarySearchFunc(s.partitions, s.served, Key.Compare)
	if found {
		first++
	}
	return slices.Concat(s.partitions[first:], s.partitions[:first])
}

// Disconnect closes a session, unless it has moved to another connection.
func (g *Group) Disconnect(h Handle) {
	if h.valid() && h.connection == h.session.connection {
		g.closeSession(h.session)
	}
}

func (g *Group) closeSession(s *session) {
	delete(g.sessions, s.sessionKey)
	g.sessionBytes -= sessionSize + keySize*int64(len(s.partitions))
	s.partitions = nil
	s.invalidateHandles()
	g.releaseLocks(func(l *lock) bool { return l.owner == s })
}

func (s *session) invalidateHandles() {
	s.generation++
	s.wake()
}

func (g *Group) wakeFetches(k Key) {
	for _, s := range g.sessions {
		if containsKey(s.partitions, k) {
			s.wake()
		}
	}
}

func (s *session) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}
