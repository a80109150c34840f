//go:build e2e

package cluster

import (
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"time"
)

const (
	// Connections take turns on a link in chunks of linkChunk, so they share it equally.
	linkChunk = 32 << 10
	// A link may catch up on linkSlack of idle time, which makes up for timers that fire late.
	linkSlack = 2 * time.Millisecond
)

// limitedLink is one broker's network link to the object store. Unlike objecttest.Link, it
// carries the connections of a real process, in both directions.
type limitedLink struct {
	net.Listener
	url      string
	up, down linkDirection
}

// newLimitedLink serves store behind a link, which is unlimited at first.
func newLimitedLink(t *testing.T, store http.Handler) *limitedLink {
	server := httptest.NewUnstartedServer(store)
	l := &limitedLink{Listener: server.Listener}
	server.Listener = l
	server.Start()
	t.Cleanup(server.Close)
	l.url = server.URL
	return l
}

func (l *limitedLink) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return limitedConn{c, l}, nil
}

type limitedConn struct {
	net.Conn
	link *limitedLink
}

func (c limitedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), linkChunk)])
	c.link.up.carry(n)
	return n, err
}

func (c limitedConn) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, linkChunk) {
		c.link.down.carry(len(chunk))
		n, err := c.Conn.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

type linkDirection struct {
	mu        sync.Mutex
	perSecond float64 // 0 is unlimited
	busyUntil time.Time
	carried   int // bytes
}

func (d *linkDirection) setSpeed(perSecond float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.perSecond = perSecond
	d.carried = 0
}

// takeCarried returns the bytes since the last call, or since setSpeed.
func (d *linkDirection) takeCarried() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	carried := d.carried
	d.carried = 0
	return carried
}

func (d *linkDirection) carry(bytes int) { time.Sleep(d.reserve(bytes)) }

func (d *linkDirection) reserve(bytes int) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.carried += bytes
	if d.perSecond == 0 || bytes == 0 {
		return 0
	}
	now := time.Now()
	wait := max(d.busyUntil.Sub(now), -linkSlack) + time.Duration(float64(bytes)/d.perSecond*float64(time.Second))
	d.busyUntil = now.Add(wait)
	return wait
}
