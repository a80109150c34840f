package s3

import (
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"kaasd/internal/limit"
)

const (
	dialTimeout = 5 * time.Second
	writeBytes  = 256 << 10

	// suspectAfter is shorter than the delay after which the WAL writer last repeats an upload.
	suspectAfter = 500 * time.Millisecond
)

var writeBuffers limit.FreeList[[writeBytes]byte]

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return bulkConn{c}, nil
}

// roundTrip closes the idle connections if the request is slow for this store and no other gets a
// response either. A firewall or NAT gateway may have forgotten them all. Every repeat of the request would
// then take the next one and hang too, until the broker leaves the cluster.
func (b *Bucket) roundTrip(req *http.Request) (*http.Response, error) {
	began := time.Now()
	unusual := max(suspectAfter, time.Duration(b.usualWait.Load())*3/2)
	slow := time.AfterFunc(unusual, func() {
		if last := b.lastResponse.Load(); last != nil && time.Since(*last) > unusual/2 {
			b.transport.CloseIdleConnections()
		}
	})
	defer slow.Stop()
	response, err := b.transport.RoundTrip(req)
	if err == nil {
		b.lastResponse.Store(new(time.Now()))
		b.observeWait(time.Since(began))
	}
	return response, err
}

// observeWait updates usualWait. It falls at once and rises slowly, so that a few large uploads
// do not hide forgotten connections.
func (b *Bucket) observeWait(wait time.Duration) {
	b.usualWait.Store(min(int64(wait), b.usualWait.Load()+int64(suspectAfter/4)))
}

// bulkConn sends request bodies in large writes. Without it, net/http makes a system call
// for every 32 KiB. It has no effect under TLS.
type bulkConn struct{ net.Conn }

func (c bulkConn) ReadFrom(r io.Reader) (int64, error) {
	buf := writeBuffers.Get()
	defer writeBuffers.Put(buf)
	return io.CopyBuffer(struct{ io.Writer }{c.Conn}, r, buf[:]) // hides the connection's own ReadFrom
}
