package webconfig

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/crypto/bcrypt"

	"go.uber.org/zap"
)

// maxCached bounds the cache of verified credentials, which saves a bcrypt run on each
// scrape.
const maxCached = 64

// IsProbe reports whether r is a plain health check. These need no password: probes and
// load balancers often cannot send one, and the response reveals little.
func IsProbe(r *http.Request) bool {
	switch r.URL.Path {
	case "/livez", "/healthz", "/readyz":
		return r.URL.RawQuery == "" && (r.Method == http.MethodGet || r.Method == http.MethodHead)
	}
	return false
}

// Authorize sets the configured response headers and checks basic authentication. If it
// returns false, the request has been rejected or canceled.
func (g *Guard) Authorize(w http.ResponseWriter, r *http.Request) (ok bool) {
	cfg := g.current.Load()
	for name, value := range cfg.headers {
		w.Header().Set(name, value)
	}
	if len(cfg.users) == 0 || IsProbe(r) {
		return true
	}
	user, password, given := r.BasicAuth()
	if !given {
		unauthorized(w, "authentication required")
		return false
	}
	return g.logIn(w, r, cfg, user, password)
}

// logIn verifies a password, subject to the login limiter.
func (g *Guard) logIn(w http.ResponseWriter, r *http.Request, cfg *config, user, password string) bool {
	hash, known := cfg.users[user]
	if !known {
		hash = cfg.decoyHash
	}
	t := attempt{host: HostOf(r.RemoteAddr), user: user, known: known, key: sha256.Sum256(fmt.Appendf(nil, "%q %q %q", user, hash, password))}
	if connStateOf(r).matches(t.key) {
		return true
	}
	if wait := g.limiter.Wait(t.host, user, time.Now()); wait > 0 {
		g.reject(w, t, wait)
		return false
	}
	switch {
	case g.isCached(t.key):
	case g.limiter.AddressWait(t.host, time.Now()) > 0: // the time bcrypt takes would reveal that the limiter knows this user
		g.fail(w, t)
		return false
	case !g.verify(w, r, t, hash, password):
		return false
	case !bytes.Equal(g.current.Load().users[user], hash): // a reload revoked the password during verification
		unauthorized(w, invalidCredentials)
		return false
	}
	g.limiter.Succeed(t.host, user, time.Now())
	g.addToCache(t.key)
	connStateOf(r).record(t.key)
	return true
}

// attempt is one login attempt.
type attempt struct {
	host, user string
	known      bool              // the user exists
	key        [sha256.Size]byte // digest of the username, bcrypt hash and password
}

// HostOf returns the host of a client address, by which connections and logins are limited.
func HostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// verify runs bcrypt for one request at a time, so that requests cannot occupy every
// core. It checks the limiter again after waiting. A canceled request does not count as
// a failure.
func (g *Guard) verify(w http.ResponseWriter, r *http.Request, t attempt, hash []byte, password string) bool {
	select {
	case g.hashing <- struct{}{}:
	case <-r.Context().Done():
		return false
	}
	defer func() { <-g.hashing }()
	if r.Context().Err() != nil { // select chooses randomly when both cases are ready
		return false
	}
	if wait := g.limiter.Wait(t.host, t.user, time.Now()); wait > 0 {
		g.reject(w, t, wait)
		return false
	}
	if bcrypt.CompareHashAndPassword(hash, []byte(password)) != nil || !t.known {
		g.fail(w, t)
		return false
	}
	return true
}

// reject responds to a rate-limited attempt whose password was not verified.
func (g *Guard) reject(w http.ResponseWriter, t attempt, wait time.Duration) {
	shouldLog, suppressed := g.limiter.Reject(t.host, t.user, time.Now())
	g.logFailure(t, shouldLog, suppressed)
	tooMany(w, wait)
}

// fail responds to a wrong password. If the address is rate-limited, the response is the
// same as that of reject.
func (g *Guard) fail(w http.ResponseWriter, t attempt) {
	wait, shouldLog, suppressed := g.limiter.Fail(t.host, t.user, time.Now())
	g.logFailure(t, shouldLog, suppressed)
	if wait > 0 {
		tooMany(w, wait)
		return
	}
	unauthorized(w, invalidCredentials)
}

// logFailure omits unknown usernames, which may be passwords entered in the wrong field.
func (g *Guard) logFailure(t attempt, shouldLog bool, suppressed int) {
	if !shouldLog {
		return
	}
	fields := []zap.Field{zap.String("peer", t.host), zap.Int("suppressed", suppressed), zap.Bool("unknown_user", !t.known)}
	if t.known {
		fields = append(fields, zap.String("user", t.user))
	}
	g.log.Warn("http login failed", fields...)
}

func tooMany(w http.ResponseWriter, wait time.Duration) {
	w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
	http.Error(w, "too many failed logins from this address", http.StatusTooManyRequests)
}

// invalidCredentials does not reveal whether the user exists.
const invalidCredentials = "invalid username or password"

func unauthorized(w http.ResponseWriter, why string) {
	w.Header().Set("WWW-Authenticate", `Basic realm="kaasd", charset="UTF-8"`)
	http.Error(w, why, http.StatusUnauthorized)
}

func (g *Guard) isCached(key [sha256.Size]byte) bool {
	g.cacheMu.Lock()
	defer g.cacheMu.Unlock()
	return g.cache[key]
}

func (g *Guard) addToCache(key [sha256.Size]byte) {
	g.cacheMu.Lock()
	defer g.cacheMu.Unlock()
	if len(g.cache) >= maxCached && !g.cache[key] {
		clear(g.cache)
	}
	g.cache[key] = true
}
