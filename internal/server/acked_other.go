//go:build !linux

package server

// acknowledged returns 0 (unknown), because it needs Linux's TCP_INFO.
func (c *conn) acknowledged() uint64 { return 0 }
