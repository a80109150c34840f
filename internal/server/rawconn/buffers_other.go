//go:build !linux

package rawconn

import "time"

// LockReceiveBuffer fails, because it needs Linux. The kernel keeps tuning the buffer.
func (c Conn) LockReceiveBuffer() bool { return false }

// LimitUnsent fails for the same reason.
func (c Conn) LimitUnsent(int) bool { return false }

// These matter only after one of those has succeeded.

func (c Conn) ReceiveBuffer() int      { return 0 }
func (c Conn) GrowReceiveBuffer(int)   {}
func (c Conn) UnreadMemory() int       { return 0 }
func (c Conn) ShrinkReceiveBuffer(int) {}
func (c Conn) WindowOpen() bool        { return false }
func (c Conn) Silence() time.Duration  { return 0 }
func (c Conn) Received() uint64        { return 0 }
func (c Conn) Unsent() int             { return 0 }
