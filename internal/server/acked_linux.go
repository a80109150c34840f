package server

import (
	"time"

	"golang.org/x/sys/unix"
)

// acknowledged returns the total bytes that the peer has acknowledged, or 0 if unknown.
func (c *conn) acknowledged() uint64 { return c.tcpInfo().Bytes_acked }

// roundTrip returns the shortest recent time until an acknowledgement, or 0 if unknown.
func (c *conn) roundTrip() time.Duration {
	return time.Duration(c.tcpInfo().Min_rtt) * time.Microsecond
}

// awaitsAck reports whether sent data is known to be unacknowledged.
func (c *conn) awaitsAck() bool { return c.tcpInfo().Unacked > 0 }

func (c *conn) tcpInfo() (info unix.TCPInfo) {
	if c.raw == nil {
		return info
	}
	_ = c.raw.Control(func(fd uintptr) {
		if got, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			info = *got
		}
	})
	return info
}
