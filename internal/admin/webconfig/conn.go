package webconfig

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"sync/atomic"
)

// connState records the credentials that a connection has authenticated with. They
// bypass the login limiter, so a scraper keeps working while another client fails from
// the same address. Different credentials clear the record, because a proxy may share a
// connection among clients.
type connState struct {
	key atomic.Pointer[[sha256.Size]byte]
}

type connStateKey struct{}

// ConnContext attaches per-connection state for Authorize. Use it as
// http.Server.ConnContext.
func ConnContext(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, connStateKey{}, new(connState))
}

func connStateOf(r *http.Request) *connState {
	if c, ok := r.Context().Value(connStateKey{}).(*connState); ok {
		return c
	}
	return new(connState)
}

// matches reports whether key equals the recorded credentials, and clears them if not.
func (c *connState) matches(key [sha256.Size]byte) bool {
	before := c.key.Load()
	if before == nil {
		return false
	}
	if *before != key {
		c.key.Store(nil)
		return false
	}
	return true
}

func (c *connState) record(key [sha256.Size]byte) { c.key.Store(&key) }
