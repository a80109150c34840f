package auth

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// Failure counts decay linearly, by their limit per failureWindow. The limit per user is
// lower than that per address, so one client that retries a stale password does not
// block the others at its address.
const (
	userFailures       = 20  // per user and address
	recentUserFailures = 200 // per recent user and address; a success does not reset this count
	failureWindow      = time.Minute
	maxFailed          = 8192 // entries in LoginLimiter.failed
	maxRecent          = 8192 // entries in LoginLimiter.recent
	recentPeriod       = 24 * time.Hour
	evictionSample     = 8
)

// DefaultFailuresPerIP is the default of max.failed.logins.per.ip, per minute.
const DefaultFailuresPerIP = 200

// LoginLimiter rate-limits failed logins per address, and per user and address, to slow
// down password guessing. A user is never blocked at all addresses. IPv6 addresses are
// grouped by /64. It is safe for concurrent use.
//
// Clients behind a load balancer share an address. A recent user, one that logged in
// from the address within the last day, is therefore exempt from the address limit.
// Three rules keep the exemption from being abused:
//
//   - Each success resets the user's failure count, which would allow more guesses. A
//     second count, limited by recentUserFailures, is not reset.
//   - At a blocked address, a recent user's failure gets the same response as any
//     rejected attempt, and both count only against the user. Otherwise they would
//     reveal which users exist.
//   - Recent users have their own table, so failures cannot evict them.
type LoginLimiter struct {
	seed       maphash.Seed
	perAddress float64 // 0 means no limit
	logs       limit.LogLimiter

	mu     sync.Mutex
	failed map[loginKey]*failureCount
	recent map[loginKey]*recentUser
}

// loginKey identifies an address, or a hashed username at an address if user is not 0.
type loginKey struct {
	network netip.Prefix
	user    uint64
}

type recentUser struct {
	last   time.Time // of the last successful login
	failed failureCount
}

// failureCount is a decaying counter.
type failureCount struct {
	count float64
	at    time.Time
}

// NewLoginLimiter returns a limiter that allows perAddress failures per minute from one
// address. 0 disables the address limit.
func NewLoginLimiter(perAddress int) *LoginLimiter {
	return &LoginLimiter{seed: maphash.MakeSeed(), perAddress: float64(perAddress), failed: map[loginKey]*failureCount{}, recent: map[loginKey]*recentUser{}}
}

// Wait returns how long user must wait before logging in from host. A host that is not
// an IP address is never limited.
func (l *LoginLimiter) Wait(host, user string, now time.Time) time.Duration {
	addrKey, userKey, ok := l.keys(host, user)
	if !ok {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := l.failed[userKey].wait(userFailures, now)
	if f := l.recentUser(userKey, now); f != nil {
		return max(wait, f.failed.wait(recentUserFailures, now))
	}
	return max(wait, l.addressWait(addrKey, now))
}

// AddressWait returns how long host is blocked for all but its recent users.
func (l *LoginLimiter) AddressWait(host string, now time.Time) time.Duration {
	addrKey, _, ok := l.keys(host, "")
	if !ok {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addressWait(addrKey, now)
}

// Fail records a failed login; user may be empty. If wait is positive, the address is
// blocked and the caller must respond as it does for Reject. shouldLog is true once per
// address and limit.LogInterval, and suppressed counts the failures not logged since.
func (l *LoginLimiter) Fail(host, user string, now time.Time) (wait time.Duration, shouldLog bool, suppressed int) {
	addrKey, userKey, ok := l.keys(host, user)
	if !ok {
		return 0, true, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if user != "" {
		l.entry(userKey, now).add(userFailures, now)
	}
	if f := l.recentUser(userKey, now); f != nil {
		f.failed.add(recentUserFailures, now)
	}
	wait = l.addressWait(addrKey, now)
	l.entry(addrKey, now).add(l.perAddress, now)
	suppressed, shouldLog = l.logs.Allow(addrKey.network.String(), "", now)
	return wait, shouldLog, suppressed
}

// Reject records an attempt that was rejected without verification. The results are as
// for Fail.
func (l *LoginLimiter) Reject(host, user string, now time.Time) (shouldLog bool, suppressed int) {
	addrKey, userKey, ok := l.keys(host, user)
	if !ok {
		return true, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if user != "" {
		l.entry(userKey, now).add(userFailures, now)
	}
	suppressed, shouldLog = l.logs.Allow(addrKey.network.String(), "", now)
	return shouldLog, suppressed
}

// Succeed resets the failures of user at host and marks the user as recent.
func (l *LoginLimiter) Succeed(host, user string, now time.Time) {
	_, userKey, ok := l.keys(host, user)
	if !ok {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.failed, userKey)
	f := l.recent[userKey]
	if f == nil {
		if len(l.recent) >= maxRecent {
			evict(l.recent, func(_ loginKey, f *recentUser) float64 { return float64(f.last.UnixNano()) })
		}
		f = &recentUser{}
		l.recent[userKey] = f
	}
	f.last = now
}

// recentUser returns the unexpired entry for a key, or nil.
func (l *LoginLimiter) recentUser(userKey loginKey, now time.Time) *recentUser {
	f := l.recent[userKey]
	if f != nil && now.Sub(f.last) > recentPeriod {
		delete(l.recent, userKey)
		return nil
	}
	return f
}

func (l *LoginLimiter) addressWait(addrKey loginKey, now time.Time) time.Duration {
	if l.perAddress <= 0 {
		return 0
	}
	return l.failed[addrKey].wait(l.perAddress, now)
}

func (l *LoginLimiter) keys(host, user string) (addrKey, userKey loginKey, ok bool) {
	addr, err := netip.ParseAddr(host)
	network := kafka.Network(addr)
	// The low bit keeps a user's key distinct from the address key.
	return loginKey{network, 0}, loginKey{network, maphash.String(l.seed, user) | 1}, err == nil
}

// entry returns the counter for k. Creating one in a full table evicts another.
func (l *LoginLimiter) entry(k loginKey, now time.Time) *failureCount {
	e := l.failed[k]
	if e == nil {
		if len(l.failed) >= maxFailed {
			evict(l.failed, func(k loginKey, e *failureCount) float64 { return e.current(l.limitOf(k), now) })
		}
		e = &failureCount{at: now}
		l.failed[k] = e
	}
	return e
}

// evict deletes the lightest of a few sampled entries. A full scan would be expensive
// during a flood from many addresses.
func evict[V any](table map[loginKey]V, weigh func(loginKey, V) float64) {
	var least loginKey
	low, n := 0.0, 0
	for k, v := range table {
		if weight := weigh(k, v); n == 0 || weight < low {
			least, low = k, weight
		}
		if n++; n == evictionSample {
			break
		}
	}
	delete(table, least)
}

func (l *LoginLimiter) limitOf(k loginKey) float64 {
	if k.user == 0 {
		return l.perAddress
	}
	return userFailures
}

// current returns the count after decay.
func (e *failureCount) current(limit float64, now time.Time) float64 {
	return max(0, e.count-limit*now.Sub(e.at).Seconds()/failureWindow.Seconds())
}

// add counts a failure unless the limit is reached. Rejected attempts count too, and
// must not add up to hours of blocking.
func (e *failureCount) add(limit float64, now time.Time) {
	if limit > 0 && e.wait(limit, now) == 0 {
		e.count, e.at = e.current(limit, now)+1, now
	}
}

// wait returns the time until another failure is allowed. e may be nil.
func (e *failureCount) wait(limit float64, now time.Time) time.Duration {
	if e == nil {
		return 0
	}
	over := e.current(limit, now) + 1 - limit
	if over <= 0 {
		return 0
	}
	return time.Duration(over / limit * float64(failureWindow))
}
