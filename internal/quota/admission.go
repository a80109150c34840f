package quota

import (
	"net/netip"
	"strings"
	"sync"
	"time"

	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Admission is the decision on a new connection. A rejected connection stays unread for
// Wait and is then closed. Otherwise the acceptor pauses for Wait and then serves it.
type Admission struct {
	Wait     time.Duration
	Rejected bool
}

const maxAdmissionWait = time.Second

// Admit applies the connection rate limits to a new connection (KIP-612). A connection
// rejected by its ip quota is not charged to any rate.
func (e *Enforcer) Admit(listener string, peer netip.Addr, now time.Time) Admission {
	at := e.ticksOf(now)
	if wait := e.admitAddress(model.Canonical(peer), at); wait > 0 {
		return Admission{Wait: admissionWait(wait), Rejected: true}
	}
	return Admission{Wait: admissionWait(e.accept.charge(listener, at))}
}

func admissionWait(ticks int64) time.Duration {
	return min(bucket.ToDuration(ticks), maxAdmissionWait)
}

// admitAddress charges one connection to the bucket of peer and returns 0, or returns
// the ticks until the bucket would allow it.
func (e *Enforcer) admitAddress(peer netip.Addr, now int64) int64 {
	b := e.addressBucket(peer)
	if b == nil {
		e.meters[model.Connection].CountUnlimited(1)
		return 0
	}
	t, ok := b.TryCharge(bucket.Millisecond, 1, 1, now)
	if ok {
		return 0
	}
	t.Announce()
	e.rejectedConns.Add(1)
	return t.Wait()
}

// addressBucket returns or creates the bucket of peer. It returns nil if peer has no
// limit.
func (e *Enforcer) addressBucket(peer netip.Addr) *bucket.Bucket {
	e.mu.RLock()
	b, known := e.findAddress(peer)
	e.mu.RUnlock()
	if known {
		return b
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	by := e.matchAddress(peer)
	if by == nil {
		return nil
	}
	return e.ensureBucket(model.AddressEntity(peer), by, model.Connection)
}

// findAddress looks up the bucket of peer. known is false if one has to be created. The
// caller holds mu.
func (e *Enforcer) findAddress(peer netip.Addr) (b *bucket.Bucket, known bool) {
	by := e.matchAddress(peer)
	if by == nil || by.limits[model.Connection] == model.Unlimited {
		return nil, true
	}
	if a := e.accounts.get(model.AddressEntity(peer)); a != nil {
		b = a.buckets[model.Connection]
	}
	return b, b != nil
}

// acceptLimiter enforces max.connection.creation.rate for the broker and for each
// listener.
type acceptLimiter struct {
	meter     *bucket.Meter
	mu        sync.RWMutex
	broker    *bucket.Bucket
	listeners map[string]*bucket.Bucket // by lowercase name
}

// acceptRule allows the same burst as Kafka's default windows. The debt is capped
// because an acceptor pauses for at most a second.
var acceptRule = model.Rule{Burst: 10 * time.Second, MaxDebt: 11 * time.Second}

// SetConnectionRates sets the connections per second that the broker and each listener
// accept. Both 0 and math.MaxInt32 mean unlimited. Changing a rate keeps the debt.
func (e *Enforcer) SetConnectionRates(broker float64, listeners map[string]float64) {
	now := e.ticksOf(time.Now())
	g := &e.accept
	g.mu.Lock()
	defer g.mu.Unlock()
	g.broker = g.withRate(g.broker, broker, now)
	next := make(map[string]*bucket.Bucket, len(listeners))
	for name, rate := range listeners {
		name = strings.ToLower(name)
		if b := g.withRate(g.listeners[name], rate, now); b != nil {
			next[name] = b
		}
	}
	g.listeners = next
}

func (g *acceptLimiter) withRate(b *bucket.Bucket, rate float64, now int64) *bucket.Bucket {
	if rate <= 0 || rate >= model.MaxInt {
		return nil
	}
	if b == nil {
		b = bucket.NewUnlimited(g.meter, acceptRule, now)
	}
	b.SetLimit(rate, acceptRule, now)
	return b
}

// charge counts a connection against the broker and its listener, and returns the
// acceptor's pause in ticks.
func (g *acceptLimiter) charge(listener string, now int64) int64 {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.broker == nil && len(g.listeners) == 0 {
		return 0
	}
	wait := int64(0)
	for _, b := range []*bucket.Bucket{g.broker, g.listeners[strings.ToLower(listener)]} {
		if b != nil {
			wait = max(wait, b.Charge(1, now).Wait())
		}
	}
	return wait
}
