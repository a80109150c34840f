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

	mu       sync.Mutex // held only briefly: never while a session's partitions are visited
	sessions map[int32]*session
	removed  []*session // to be closed by unlock
}

// NewCache returns a cache whose sessions use about memory bytes at most. tenants may be nil.
func NewCache(tenants *tenant.Ledger, memory int64) *Cache {
	if tenants == nil {
		tenants = tenant.New(zap.NewNop())
	}
	tenants.SetBudget(tenant.FetchSessions, tenant.Budget{Size: maxSessions})
	tenants.SetBudget(tenant.FetchSessionBytes, tenant.Budget{Size: memory})
	return &Cache{tenants: tenants, sessions: map[int32]*session{}}
}

// Size returns the number of sessions and their total number of partitions.
func (c *Cache) Size() (sessions, partitions int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.sessions), int(c.tenants.Total(tenant.FetchSessionBytes) / limit.FetchSessionPartitionBytes)
}

// Begin applies req to its session and returns the partitions to read, in order. They are a
// copy, because the session may change while the fetch waits. The Fetch is zero for a full
// fetch. byID says whether req identifies topics by ID. The sessions of other users do not
// exist for the caller, because they list their topics.
func (c *Cache) Begin(user string, req *message.FetchRequest, byID bool, view View, now time.Time) (Fetch, []Position, error) {
	requested := positionsOf(req)
	if req.SessionEpoch == FinalEpoch || req.SessionEpoch == InitialEpoch {
		if req.SessionID != 0 {
			c.remove(c.find(user, req.SessionID))
		}
		return Fetch{}, requested, nil
	}
	s, err := c.advance(user, req, byID, now)
	if err != nil {
		return Fetch{}, nil, err
	}
	f, positions, size := s.begin(requested, req.ForgottenTopicsData, view)
	switch {
	case f == Fetch{}: // closed by a concurrent request
		return Fetch{}, nil, errNotFound(s.id)
	case size.after != size.before && !c.resize(s, size.after-size.before, now):
		c.remove(s)
		return Fetch{}, nil, kafka.Errorf(kafka.FetchSessionIDNotFound,
			"fetch session %d was evicted: its %d partitions do not fit in the cache", s.id, size.after)
	case size.after == 0:
		c.remove(s)
		return Fetch{}, nil, nil
	}
	return f, positions, nil
}

func errNotFound(id int32) error {
	return kafka.Errorf(kafka.FetchSessionIDNotFound, "fetch session %d does not exist", id)
}

// find returns a session of user, or nil.
func (c *Cache) find(user string, id int32) *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.sessions[id]; s != nil && s.user == user {
		return s
	}
	return nil
}

// advance validates an incremental request and moves its session to the next epoch.
func (c *Cache) advance(user string, req *message.FetchRequest, byID bool, now time.Time) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.sessions[req.SessionID]
	switch {
	case s == nil || s.user != user:
		return nil, errNotFound(req.SessionID)
	case s.epoch != req.SessionEpoch:
		return nil, kafka.Errorf(kafka.InvalidFetchSessionEpoch, "fetch session %d expects epoch %d, not %d", s.id, s.epoch, req.SessionEpoch)
	case s.byID != byID:
		return nil, kafka.Errorf(kafka.FetchSessionTopicIDError, "fetch session %d cannot switch between topic names and IDs", s.id)
	}
	s.lastUsed = now
	s.epoch = nextEpoch(s.epoch)
	return s, nil
}

func nextEpoch(epoch int32) int32 {
	if epoch == math.MaxInt32 {
		return 1
	}
	return epoch + 1
}

// Create starts a session from the results of a full fetch and returns its ID.
// It returns 0 if the client's tenant may not have it, and the client keeps sending full fetches.
func (c *Cache) Create(client tenant.Owner, positions []Position, byID bool, now time.Time) int32 {
	if len(positions) == 0 {
		return 0
	}
	s := &session{user: client.User, epoch: 1, byID: byID, lastUsed: now, holding: c.tenants.Open(client)}
	if !c.admit(s, len(positions), now) {
		s.holding.Close()
		return 0
	}
	s.begin(positions, nil, View{})
	return s.id
}

// admit adds a session of n partitions to the cache, if it fits.
func (c *Cache) admit(s *session, n int, now time.Time) bool {
	c.mu.Lock()
	defer c.unlock()
	if !c.reserve(s, tenant.FetchSessions, 1, now) || !c.reserve(s, tenant.FetchSessionBytes, n*limit.FetchSessionPartitionBytes, now) {
		return false
	}
	s.id = c.unusedID()
	c.sessions[s.id] = s
	return true
}

// resize charges s for n more partitions, and reports whether they fit.
func (c *Cache) resize(s *session, n int, now time.Time) bool {
	c.mu.Lock()
	defer c.unlock()
	return c.sessions[s.id] == s && c.reserve(s, tenant.FetchSessionBytes, n*limit.FetchSessionPartitionBytes, now)
}

// reserve changes what s holds by n. It evicts idle sessions if necessary.
func (c *Cache) reserve(s *session, r tenant.Resource, n int, now time.Time) bool {
	rejection := s.holding.TryReserve(r, int64(n))
	for rejection.Enforced() && c.evictIdle(now) {
		rejection = s.holding.TryReserve(r, int64(n))
	}
	return rejection.Report() == nil
}

// Remove closes the session of f, if it has one.
func (c *Cache) Remove(f Fetch) { c.remove(f.session) }

func (c *Cache) remove(s *session) {
	if s == nil {
		return
	}
	c.mu.Lock()
	defer c.unlock()
	c.removeLocked(s)
}

func (c *Cache) removeLocked(s *session) {
	if c.sessions[s.id] == s {
		delete(c.sessions, s.id)
		s.holding.Close()
		c.removed = append(c.removed, s)
	}
}

// unlock releases mu and then closes the removed sessions, which visits all their partitions.
func (c *Cache) unlock() {
	removed := c.removed
	c.removed = nil
	c.mu.Unlock()
	for _, s := range removed {
		s.close()
	}
}

// evictIdle removes the least recently used session if it has been idle for
// evictionAge, and reports whether it did.
func (c *Cache) evictIdle(now time.Time) bool {
	var oldest *session
	for _, s := range c.sessions {
		if oldest == nil || s.lastUsed.Before(oldest.lastUsed) {
			oldest = s
		}
	}
	if oldest == nil || now.Sub(oldest.lastUsed) < evictionAge {
		return false
	}
	c.removeLocked(oldest)
	return true
}

func (c *Cache) unusedID() int32 {
	for {
		if id := rand.Int32N(math.MaxInt32-1) + 1; c.sessions[id] == nil {
			return id
		}
	}
}
