package fetchsession

import (
	"container/list"
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/ctxtime"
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
	// sessionBytes is the estimated size of a session and its Holding, without names and partitions.
	sessionBytes = 1024

	// After evictionAge without a request, a session ends if another needs its memory or its
	// tenant has no connection. maxIdle allows for a consumer that is paused or throttled.
	evictionAge   = 2 * time.Minute
	maxIdle       = 15 * time.Minute
	sweepInterval = 10 * time.Second
)

// Cache holds the sessions of a broker. It is safe for concurrent use.
type Cache struct {
	tenants *tenant.Ledger

	mu       sync.Mutex // held only briefly: never while a session's partitions are visited
	sessions map[int32]*session
	byUse    list.List  // of *session, least recently used first
	removed  []*session // to be closed by unlock
}

// NewCache returns a cache whose sessions use about memory bytes at most. tenants may be nil.
func NewCache(tenants *tenant.Ledger, memory int64) *Cache {
	if tenants == nil {
		tenants = tenant.New(zap.NewNop())
	}
	tenants.SetBudget(tenant.FetchSessions, tenant.Budget{Size: memory / (sessionBytes + limit.FetchSessionPartitionBytes)})
	tenants.SetBudget(tenant.FetchSessionBytes, tenant.Budget{Size: memory})
	return &Cache{tenants: tenants, sessions: map[int32]*session{}}
}

// Size returns the number of sessions and their total number of partitions.
func (c *Cache) Size() (sessions, partitions int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		partitions += (int(s.holding.Held(tenant.FetchSessionBytes)) - s.overhead) / limit.FetchSessionPartitionBytes
	}
	return len(c.sessions), partitions
}

// Run ends abandoned sessions until ctx is canceled.
func (c *Cache) Run(ctx context.Context) {
	for ctxtime.Sleep(ctx, sweepInterval) {
		c.sweep(time.Now())
	}
}

func (c *Cache) sweep(now time.Time) {
	c.mu.Lock()
	defer c.unlock()
	for next := c.byUse.Front(); next != nil; {
		s := next.Value.(*session)
		next = next.Next()
		idle := now.Sub(s.lastUsed)
		if idle < evictionAge {
			return
		}
		if idle >= maxIdle || s.holding.TenantHeld(tenant.Connections) == 0 {
			c.removeLocked(s)
		}
	}
}

// Begin applies req to its session and returns the partitions to read, in order. They are a
// copy, because the session may change while the fetch waits. The Fetch is zero for a full
// fetch. byID says whether req identifies topics by ID. The sessions of other users do not
// exist for the caller, because they list their topics. The partitions of req are appended to the empty buffer,
// which the session does not keep.
func (c *Cache) Begin(user string, req *message.FetchRequest, buffer []Position, byID bool, view View, now time.Time) (Fetch, []Position, error) {
	requested := appendPositions(buffer, req)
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
	if s.namespace != view.Namespace { // the client's names mean other topics than those of the session
		c.remove(s)
		return Fetch{}, nil, errNotFound(s.id)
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
	c.byUse.MoveToBack(s.use)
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
func (c *Cache) Create(client tenant.Owner, namespace string, positions []Position, byID bool, now time.Time) int32 {
	if len(positions) == 0 {
		return 0
	}
	s := &session{user: client.User, namespace: namespace, epoch: 1, byID: byID, lastUsed: now, holding: c.tenants.Open(client)}
	s.overhead = sessionBytes + len(client.User) + len(client.ClientID)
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
	if !c.reserve(s, s.overhead+n*limit.FetchSessionPartitionBytes, now) {
		return false
	}
	s.holding.Add(tenant.FetchSessions, 1)
	s.use = c.byUse.PushBack(s)
	s.id = c.unusedID()
	c.sessions[s.id] = s
	return true
}

// resize charges s for n more partitions, and reports whether they fit.
func (c *Cache) resize(s *session, n int, now time.Time) bool {
	c.mu.Lock()
	defer c.unlock()
	return c.sessions[s.id] == s && c.reserve(s, n*limit.FetchSessionPartitionBytes, now)
}

// reserve changes what s holds by n bytes. It evicts idle sessions if necessary. A failure is not
// reported as a rejection, because the consumer is served without a session.
func (c *Cache) reserve(s *session, n int, now time.Time) bool {
	for s.holding.TryReserve(tenant.FetchSessionBytes, int64(n)).Enforced() {
		if !c.evictIdle(now) {
			return false
		}
	}
	return true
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
		c.byUse.Remove(s.use)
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
	if c.byUse.Len() == 0 {
		return false
	}
	oldest := c.byUse.Front().Value.(*session)
	if now.Sub(oldest.lastUsed) < evictionAge {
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
