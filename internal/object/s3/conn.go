package s3

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

const (
	dialTimeout = 5 * time.Second
	writeBytes  = 256 << 10
)

var writeBuffers = sync.Pool{New: func() any { return new([writeBytes]byte) }}

func dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return bulkConn{c}, nil
}

// bulkConn sends request bodies in large writes. Without it, net/http makes a system call
// for every 32 KiB. It has no effect under TLS.
type bulkConn struct{ net.Conn }

func (c bulkConn) ReadFrom(r io.Reader) (int64, error) {
	buf := writeBuffers.Get().(*[writeBytes]byte)
	defer writeBuffers.Put(buf)
	return io.CopyBuffer(struct{ io.Writer }{c.Conn}, r, buf[:]) // hides the connection's own ReadFrom
}
