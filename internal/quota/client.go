package quota

import (
	"sync"
	"sync/atomic"
	"time"
)

// Client caches the buckets that one connection is charged to. Charge is safe for
// concurrent use. Only the connection's goroutine may call Take and Grant.Settle.
type Client struct {
	enforcer *Enforcer
	clock    clock // a copy of the enforcer's
	// generation is the Enforcer.generation at which buckets was looked up. It is stored
	// after buckets.
	generation atomic.Uint64
	buckets    [kinds]atomic.Pointer[bucket] // nil: no quota
	slot       fetchSlot                     // place in the fetch schedule

	user, clientID string
	mu             sync.Mutex // serializes bind
}

// Client returns a Client for one connection. Pass "" for a null client ID.
func (e *Enforcer) Client(user, clientID string) *Client {
	c := &Client{enforcer: e, clock: e.clock, user: user, clientID: clientID}
	c.bind()
	return c
}

// Charge takes n units from the balance, which may become negative, and returns the
// throttle that repays the whole debt.
func (c *Client) Charge(k Kind, n int, now time.Time) Throttle {
	b := c.bucket(k)
	if b == nil {
		return c.enforcer.meters[k].countUnlimited(n)
	}
	return b.charge(n, c.clock.ticks(now))
}

// Take reserves up to want bytes for a fetch, limited by the balance. The reservation is
// atomic, so concurrent fetches do not each get the full balance.
func (c *Client) Take(k Kind, want int, now time.Time) Grant {
	g := Grant{Bytes: max(want, 0)}
	if b := c.bucket(k); b != nil {
		g = b.take(&c.slot, g.Bytes, c.clock.ticks(now))
	}
	g.client, g.kind = c, k
	return g
}

func (c *Client) bucket(k Kind) *bucket {
	if c.generation.Load() != c.enforcer.generation.Load() {
		c.bind()
	}
	return c.buckets[k].Load()
}

// bind looks up the client's buckets for the current generation.
func (c *Client) bind() {
	c.mu.Lock()
	defer c.mu.Unlock()
	generation := c.enforcer.generation.Load()
	buckets := c.enforcer.bind(c.user, c.clientID)
	for k, b := range buckets {
		c.buckets[k].Store(b)
	}
	c.generation.Store(generation)
}
