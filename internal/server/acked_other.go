//go:build !linux

package server

import "time"

// acknowledged returns 0 (unknown), because it needs Linux's TCP_INFO.
func (c *conn) acknowledged() uint64 { return 0 }

// roundTrip returns 0 (unknown) for the same reason.
func (c *conn) roundTrip() time.Duration { return 0 }

func (c *conn) awaitsAck() bool { return false }
