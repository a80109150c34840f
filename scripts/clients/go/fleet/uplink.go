package main

import (
	"errors"
	"net"
	"syscall"
)

const (
	uplinkRate    = 125_000 // bytes per second
	ethernetMSS   = 1448
	maxPacingRate = 47 // Linux's SO_MAX_PACING_RATE
)

// slowUplink returns a dialer whose connections each send 1 Mbit/s in small packets, even on loopback.
func slowUplink() *net.Dialer {
	return &net.Dialer{Control: func(_, _ string, socket syscall.RawConn) error {
		var err error
		failed := socket.Control(func(fd uintptr) {
			err = errors.Join(
				syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, maxPacingRate, uplinkRate),
				syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, ethernetMSS))
		})
		return errors.Join(failed, err)
	}}
}
