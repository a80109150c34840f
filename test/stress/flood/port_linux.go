package main

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// deferPortAllocation makes the kernel pick the source port at connect instead of bind.
// Bind must avoid every port in TIME_WAIT, and that search would soon dominate the run.
func deferPortAllocation(_, _ string, raw syscall.RawConn) (err error) {
	controlErr := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	})
	return errors.Join(controlErr, err)
}
