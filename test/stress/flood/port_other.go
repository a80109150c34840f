//go:build !linux

package main

import "syscall"

// deferPortAllocation does nothing, because only Linux has the socket option.
func deferPortAllocation(_, _ string, _ syscall.RawConn) error { return nil }
