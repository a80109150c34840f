package rawconn

import (
	"time"

	"golang.org/x/sys/unix"
)

// LockReceiveBuffer stops the kernel from enlarging the receive buffer. It fails before Linux 5.15, and in gVisor.
//
// The lock must not be set on a listener, whose connections would then negotiate a window scale for a small buffer.
func (c Conn) LockReceiveBuffer() bool {
	locks, ok := c.option(unix.SOL_SOCKET, unix.SO_BUF_LOCK)
	return ok && c.setOption(unix.SOL_SOCKET, unix.SO_BUF_LOCK, locks|unix.SOCK_RCVBUF_LOCK)
}

// ReceiveBuffer returns the most memory that unread input can take, or 0 if that is unknown.
func (c Conn) ReceiveBuffer() int {
	size, _ := c.option(unix.SOL_SOCKET, unix.SO_RCVBUF)
	return size
}

// GrowReceiveBuffer makes a locked buffer hold at least capacity bytes of input. The kernel adds its overhead,
// and stops at net.ipv4.tcp_rmem.
//
// SO_RCVBUF would stop at net.core.rmem_max, which is 208 KiB on most hosts. So this raises the low-water mark for
// a moment, for which the kernel enlarges an unlocked buffer. Lowering the mark again wakes any reader.
//
// The mark also raises the window's clamp. Never set TCP_WINDOW_CLAMP itself: from Linux 5.15 until commit
// 58d3aade20cd of December 2023, that keeps a closed window closed for good, and the producer stalls. No test on a
// current kernel shows it. A version number says nothing about a vendor's patches, and the window can close between
// WindowOpen and the call.
func (c Conn) GrowReceiveBuffer(capacity int) {
	locks, _ := c.option(unix.SOL_SOCKET, unix.SO_BUF_LOCK)
	c.setOption(unix.SOL_SOCKET, unix.SO_BUF_LOCK, locks&^unix.SOCK_RCVBUF_LOCK)
	c.setOption(unix.SOL_SOCKET, unix.SO_RCVLOWAT, capacity)
	c.setOption(unix.SOL_SOCKET, unix.SO_RCVLOWAT, 1)
	c.setOption(unix.SOL_SOCKET, unix.SO_BUF_LOCK, locks)
	c.peek() // a read tells a blocked peer of the new space, which it would otherwise find with its next probe
}

// ShrinkReceiveBuffer sets the buffer to an earlier value of ReceiveBuffer. Unread input stays, but the kernel
// drops what then arrives and does not fit, and the peer must send that again.
func (c Conn) ShrinkReceiveBuffer(size int) {
	c.setOption(unix.SOL_SOCKET, unix.SO_RCVBUF, size/2) // Linux doubles the value
}

// UnreadMemory returns how much of ReceiveBuffer the unread input takes, or 0 if that is unknown.
func (c Conn) UnreadMemory() int {
	bytes, _ := c.option(unix.SOL_SOCKET, unix.SO_MEMINFO) // since Linux 4.12; a short read gets the first counter
	return bytes
}

// WindowOpen reports whether the peer is known to be allowed to send more. That needs Linux 6.2.
func (c Conn) WindowOpen() bool { return c.tcpInfo().Rcv_wnd > 0 }

// Silence returns the time since data has last arrived.
func (c Conn) Silence() time.Duration {
	return time.Duration(c.tcpInfo().Last_data_recv) * time.Millisecond
}

// Received returns the total bytes that have arrived in order.
func (c Conn) Received() uint64 { return c.tcpInfo().Bytes_received }

// LimitUnsent makes writes block while the kernel holds that many bytes that it has not sent yet.
func (c Conn) LimitUnsent(bytes int) bool {
	return c.setOption(unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes)
}

// Unsent returns the bytes that the kernel has taken and not sent yet.
func (c Conn) Unsent() int {
	var n uint32
	_ = c.raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetUint32(int(fd), unix.SIOCOUTQNSD) })
	return int(n)
}

func (c Conn) option(level, name int) (value int, ok bool) {
	if c.raw == nil {
		return 0, false
	}
	_ = c.raw.Control(func(fd uintptr) {
		got, err := unix.GetsockoptInt(int(fd), level, name)
		if err == nil {
			value, ok = got, true
		}
	})
	return value, ok
}

func (c Conn) setOption(level, name, value int) (ok bool) {
	if c.raw == nil {
		return false
	}
	_ = c.raw.Control(func(fd uintptr) { ok = unix.SetsockoptInt(int(fd), level, name, value) == nil })
	return ok
}
