package quota

import (
	"sync"
	"sync/atomic"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit/turns"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/usage"
	"kaasd/internal/tenant"
)

// Client caches the buckets that one connection is charged to. Charge is safe for
// concurrent use. Only the connection's goroutine may fetch, join or call Close.
type Client struct {
	enforcer *Enforcer
	clock    bucket.Clock // a copy of the enforcer's
	// generation is the Enforcer.generation at which buckets was looked up. It is stored
	// after buckets.
	generation atomic.Uint64
	buckets    [model.Kinds]atomic.Pointer[bucket.Bucket]    // nil: no quota
	observed   [model.Directions]atomic.Pointer[sharedLimit] // nil: no observed quota
	slot       bucket.Slot                                   // place in the fetch schedule

	id          uint64                // unique; shared limits keep it after the connection has closed
	joined      map[*sharedLimit]bool // topic rules; see JoinTopic
	record      *clientRecord
	fetch       *sharedFetch // nil until a fetch meets a shared limit
	topicExcess atomic.Int64 // observed by topic rules in the current request
	rejected    *PoolFullError
	isStatus    bool
	isTenant    bool // see TenantClient

	hasSearched   bool // a search was charged
	repeatsSearch bool // that was before the current request

	user, clientID string
	mu             sync.Mutex // serializes bind
}

// Client returns a Client for one connection. Pass "" for a null client ID. The
// connection counts as open until Close.
func (e *Enforcer) Client(user, clientID string) *Client { return e.newClient(user, clientID, false) }

// StatusClient is Client for a connection in its tenant's status allowance, which max_connections
// neither counts nor rejects.
func (e *Enforcer) StatusClient(user, clientID string) *Client {
	return e.newClient(user, clientID, true)
}

func (e *Enforcer) newClient(user, clientID string, isStatus bool) *Client {
	c := &Client{enforcer: e, clock: e.clock, id: e.lastClientID.Add(1), user: user, clientID: clientID, isStatus: isStatus}
	c.record, c.rejected = e.shared.connect(user, clientID, isStatus)
	c.bind()
	return c
}

// Close ends the connection. Call it once.
func (c *Client) Close() {
	if c.isTenant {
		c.enforcer.shared.closeTenantClient(c.record)
		return
	}
	c.enforcer.shared.disconnect(c.record, c.isStatus)
}

// CountRequest counts a request of any API. If it returns a *PoolFullError, the
// caller must close the connection instead of serving the request.
func (c *Client) CountRequest() error {
	if c.rejected != nil {
		c.NoteRejection(usage.Rejection{
			At: time.Now(), Message: c.rejected.Error(), Resource: tenant.Connections.String(), Pool: c.rejected.Pool,
			Key: tenant.Connections.Key(), Limit: int64(c.rejected.Limit),
		})
		return c.rejected
	}
	c.record.Requests.Count(1, 0)
	return nil
}

// NoteRejection makes the reports show the client as rejected.
func (c *Client) NoteRejection(r usage.Rejection) { c.record.Rejection.Set(r) }

// NoteSuccess is usage.LastRejection.NoteSuccess for the client.
func (c *Client) NoteSuccess(api string, now time.Time, isAllowed func(kafka.Operation, kafka.Resource) bool) {
	c.record.Rejection.NoteSuccess(api, now, isAllowed)
}

// BeginWait shows the client as waiting, but not as throttled, until End is called on the result.
func (c *Client) BeginWait(cause turns.Cause) turns.Wait { return c.record.Waits.Begin(cause) }

// AddWait is turns.Waits.Add for the client.
func (c *Client) AddWait(cause turns.Cause, wait time.Duration, end time.Time) {
	c.record.Waits.Add(cause, wait, end)
}

// Charge takes n units from the balance, which may become negative, and returns the
// throttle that repays the whole debt. Bytes are also charged to the client's pool and
// to its share of the broker total, and the longest throttle applies. A pool spares a
// light connection; see equal_part.go.
func (c *Client) Charge(k model.Kind, n int, now time.Time) (t bucket.Throttle) {
	at := c.clock.Ticks(now)
	t = c.chargeOwn(k, n, at)
	if k >= model.Directions {
		return t
	}
	shared, excess := c.chargeAll(c.record.State.binding.Load().limits[k], n, at)
	c.countBytes(k, n, excess, at)
	return bucket.Larger(shared, t)
}

func (c *Client) chargeOwn(k model.Kind, n int, at int64) bucket.Throttle {
	if b := c.bucket(k); b != nil {
		return b.Charge(n, at)
	}
	return c.enforcer.meters[k].CountUnlimited(n)
}

// SetUnread describes the fetch that calls Take and FetchTopic next; see bucket.Slot.Unread.
func (c *Client) SetUnread(n int) { c.slot.Unread = n }

// Take reserves up to want bytes for a fetch, limited by the balances of the client's
// quota, pool and share. Each reservation is atomic, so concurrent fetches do not each
// get the full balance. Topic rules are separate; see FetchTopic.
func (c *Client) Take(k model.Kind, want int, now time.Time) Grant {
	at := c.clock.Ticks(now)
	g := Grant{Bytes: max(want, 0), client: c, kind: k}
	if b := c.bucket(k); b != nil {
		g.own, g.Throttle = b.Take(&c.slot, g.Bytes, at)
		g.Bytes = g.own.Granted
	}
	limits := c.record.State.binding.Load().limits[k]
	if len(limits) == 0 {
		return g
	}
	f := c.sharedFetch()
	granted, t := f.reserve(&f.client, limits, g.Bytes, c.slot.Unread, at)
	if t = bucket.Larger(t, g.Throttle); t.Muted() {
		g.Settle(0, now)
		return Grant{Throttle: t, client: c, kind: k}
	}
	g.Bytes = granted
	return g
}

func (c *Client) bucket(k model.Kind) *bucket.Bucket {
	if c.generation.Load() != c.enforcer.generation.Load() {
		c.bind()
	}
	return c.buckets[k].Load()
}

// bind looks up the client's buckets for the current generation.
func (c *Client) bind() {
	if c.isTenant {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	generation := c.enforcer.generation.Load()
	buckets, observed := c.enforcer.bind(c.user, c.clientID)
	for k, b := range buckets {
		c.buckets[k].Store(b)
	}
	for k, l := range observed {
		c.observed[k].Store(l)
	}
	c.generation.Store(generation)
}
