// Package fetchsession implements incremental fetch sessions (KIP-227).
//
// A session remembers the partitions that a consumer reads, so that requests and
// responses list only those that changed. It is not tied to a connection. The
// session epoch of a request selects the mode:
//
//	-1  full fetch; closes the given session
//	 0  full fetch; closes the given session and may create a new one
//	 n  incremental fetch; n counts from 1 and wraps around to 1
package fetchsession

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
	"kaasd/internal/tenant"
)

// Session epochs that request a full fetch.
const (
	FinalEpoch   = -1
	InitialEpoch = 0
)

const (
	maxSessions = 1000            // max.incremental.fetch.session.cache.slots
	evictionAge = 2 * time.Minute // idle time after which a new session may evict an old one
)

// Cache holds the sessions of a broker. It is safe for concurrent use.
type Cache struct {
	tenants *tenant.Ledger

	mu       sync.Mutex
	sessions map[int32]*Session
}

// NewCache returns a cache whose sessions use about memory bytes at most. tenants may be nil.
func NewCache(tenants *tenant.Ledger, memory int64) *Cache {
	if tenants == nil {
		tenants = tenant.New(zap.NewNop())
	}
	tenants.SetBudget(tenant.FetchSessions, tenant.Budget{Size: maxSessions})
	tenants.SetBudget(tenant.FetchSessionBytes, tenant.Budget{Size: memory})
	return &Cache{tenants: tenants, sessions: map[int32]*Session{}}
}

// Size returns the number of sessions and their total number of partitions.
func (c *Cache) Size() (sessions, partitions int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sessions), int(c.tenants.Total(tenant.FetchSessionBytes) / limit.FetchSessionPartitionBytes)
}

// Begin applies req to its session and returns the partitions to read. They are
// a copy, because the session may change while the fetch waits. The session is
// nil for a full fetch. byID says whether req identifies topics by ID. The
// sessions of other users do not exist for the caller, because they list their topics.
func (c *Cache) Begin(user string, req *message.FetchRequest, byID bool, now time.Time) (*Session, []Position, error) {
	requested := positionsOf(req)
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sessions[req.SessionID]
	if s != nil && s.user != user {
		s = nil
	}
	switch {
	case req.SessionEpoch == FinalEpoch || req.SessionEpoch == InitialEpoch:
		c.remove(s)
		return nil, requested, nil
	case s == nil:
		return nil, nil, kafka.Errorf(kafka.FetchSessionIDNotFound, "fetch session %d does not exist", req.SessionID)
	case s.epoch != req.SessionEpoch:
		return nil, nil, kafka.Errorf(kafka.InvalidFetchSessionEpoch, "fetch session %d expects epoch %d, not %d", s.id, s.epoch, req.SessionEpoch)
	case s.byID != byID:
		return nil, nil, kafka.Errorf(kafka.FetchSessionTopicIDError, "fetch session %d cannot switch between topic names and IDs", s.id)
	}
	s.lastUsed = now
	growth := s.put(requested)
	growth -= s.forget(req.ForgottenTopicsData)
	switch {
	case growth != 0 && !c.reserve(s, tenant.FetchSessionBytes, growth*limit.FetchSessionPartitionBytes, now):
		c.remove(s)
		return nil, nil, kafka.Errorf(kafka.FetchSessionIDNotFound, "fetch session %d was evicted: its %d partitions do not fit in the cache", s.id, len(s.order))
	case len(s.order) == 0:
		c.remove(s)
		return nil, nil, nil
	}
	s.epoch = nextEpoch(s.epoch)
	positions := make([]Position, len(s.order))
	for i, p := range s.order {
		positions[i] = *p
	}
	return s, positions, nil
}

// Create starts a session from the results of a full fetch and returns its ID.
// It returns 0 if the client's tenant may not have it, and the client keeps sending full fetches.
func (c *Cache) Create(client tenant.Owner, positions []Position, byID bool, now time.Time) int32 {
	if len(positions) == 0 {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &Session{id: c.unusedID(), user: client.User, epoch: 1, byID: byID, lastUsed: now, holding: c.tenants.Open(client)}
	bytes := len(positions) * limit.FetchSessionPartitionBytes
	if !c.reserve(s, tenant.FetchSessions, 1, now) || !c.reserve(s, tenant.FetchSessionBytes, bytes, now) {
		s.holding.Close()
		return 0
	}
	s.byKey = make(map[Key]*Position, len(positions))
	s.put(positions)
	c.sessions[s.id] = s
	return s.id
}

// reserve changes what s holds by n. It evicts idle sessions if necessary.
func (c *Cache) reserve(s *Session, r tenant.Resource, n int, now time.Time) bool {
	rejection := s.holding.TryReserve(r, int64(n))
	for rejection.Enforced() && c.evictIdle(now) {
		rejection = s.holding.TryReserve(r, int64(n))
	}
	return rejection.Report() == nil
}

// Finish records the n results of an incremental fetch. Partitions that returned
// records move to the end of the session, so that none starves.
func (c *Cache) Finish(s *Session, n int, result func(i int) Position) {
	c.mu.Lock()
	defer c.mu.Unlock()
	withRecords := 0
	for i := range n {
		r := result(i)
		p := s.byKey[r.Key]
		if p == nil { // removed by a concurrent request
			continue
		}
		p.HighWatermark, p.LogStart, p.HadRecords = r.HighWatermark, r.LogStart, r.HadRecords
		if p.HadRecords {
			withRecords++
		}
	}
	if withRecords > 0 && withRecords < len(s.order) {
		s.rotate()
	}
}

// Remove closes a session. It does nothing if s is nil or already closed.
func (c *Cache) Remove(s *Session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(s)
}

func (c *Cache) remove(s *Session) {
	if s != nil && c.sessions[s.id] == s {
		delete(c.sessions, s.id)
		s.holding.Close()
	}
}

// evictIdle removes the least recently used session if it has been idle for
// evictionAge, and reports whether it did.
func (c *Cache) evictIdle(now time.Time) bool {
	var oldest *Session
	for _, s := range c.sessions {
		if oldest == nil || s.lastUsed.Before(oldest.lastUsed) {
			oldest = s
		}
	}
	if oldest == nil || now.Sub(oldest.lastUsed) < evictionAge {
		return false
	}
	c.remove(oldest)
	return true
}

func (c *Cache) unusedID() int32 {
	for {
		if id := rand.Int32N(math.MaxInt32-1) + 1; c.sessions[id] == nil {
			return id
		}
	}
}
