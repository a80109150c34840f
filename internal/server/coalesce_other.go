//go:build !linux

package server

// writeMore queues nothing, because only Linux has MSG_MORE.
func (c *conn) writeMore([]byte) int { return 0 }

func (c *conn) unread() int { return 0 }
