package harness

import (
	"context"
	"net"
	"time"
)

// SlowDialer returns a dial function whose connections each send at a rate, like devices on slow links.
// Unlike package link, it needs no root.
func SlowDialer(bytesPerSecond int) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		// A large buffer would let the connection catch up after the broker has not read.
		if err := c.(*net.TCPConn).SetWriteBuffer(slowPiece); err != nil {
			c.Close()
			return nil, err
		}
		return slowConn{c, bytesPerSecond}, nil
	}
}

const slowPiece = 16 << 10 // bytes

type slowConn struct {
	net.Conn
	bytesPerSecond int
}

func (c slowConn) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		var n int
		n, err = c.Conn.Write(p[written:min(written+slowPiece, len(p))])
		written += n
		time.Sleep(time.Duration(n) * time.Second / time.Duration(c.bytesPerSecond))
	}
	return written, err
}
