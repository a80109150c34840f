package main

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	sources   = 40 // number of loopback source addresses
	ioTimeout = 2 * time.Second
)

// attackRun holds the workers and counters of one attack on one target.
type attackRun struct {
	*target
	connections int // for attacks that keep connections open
	trickle     *trickle

	ctx        context.Context
	work       sync.WaitGroup
	nextSource atomic.Uint64

	dialed, closed, rounds atomic.Int64 // see counts
	held                   atomic.Int64
	peak                   atomic.Int64 // peak value of held
}

// repeat calls attacker in a loop on n goroutines until the attack ends.
func (run *attackRun) repeat(n int, attacker func(i int)) {
	for i := range n {
		run.work.Go(func() {
			for run.ctx.Err() == nil {
				attacker(i)
			}
		})
	}
}

// once calls attacker once on each of n goroutines.
func (run *attackRun) once(n int, attacker func(i int)) {
	for i := range n {
		run.work.Go(func() { attacker(i) })
	}
}

// attackConn is a connection that updates the counters of its run.
type attackConn struct {
	net.Conn
	run           *attackRun
	stopAutoClose func() bool
}

// dial connects from the next source address, or returns nil on failure. The connection
// is closed when the attack ends.
func (run *attackRun) dial(address string) *attackConn {
	return run.dialFrom(address, int(run.nextSource.Add(1)%sources))
}

func (run *attackRun) dialFrom(address string, source int) *attackConn {
	d := net.Dialer{Timeout: ioTimeout, Control: deferPortAllocation, LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+source))}}
	nc, err := d.DialContext(run.ctx, "tcp", address)
	if err != nil {
		run.pause(10 * time.Millisecond)
		return nil
	}
	run.dialed.Add(1)
	if held := run.held.Add(1); held > run.peak.Load() {
		run.peak.Store(held) // approximate: concurrent updates can be lost
	}
	return &attackConn{Conn: nc, run: run, stopAutoClose: context.AfterFunc(run.ctx, func() { nc.Close() })}
}

// disconnect closes the connection normally.
func (conn *attackConn) disconnect() {
	conn.stopAutoClose()
	conn.Close()
	conn.run.held.Add(-1)
}

// reset closes the connection with a TCP reset, which frees the port immediately.
func (conn *attackConn) reset() {
	if tcp, ok := conn.Conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	conn.disconnect()
}

// send reports whether b was written.
func (conn *attackConn) send(b []byte) bool {
	_, err := conn.Write(b)
	conn.countClose(err)
	return err == nil
}

// drain discards input until the target disconnects or the attack ends.
func (conn *attackConn) drain() {
	_, err := io.Copy(io.Discard, conn.Conn)
	if err == nil {
		err = io.EOF
	}
	conn.countClose(err)
}

// receive reads one frame.
func (conn *attackConn) receive() ([]byte, bool) {
	b, err := readFrame(conn)
	conn.countClose(err)
	return b, err == nil
}

// countClose counts a disconnect by the target. Workers drop a connection after its
// first error, so each counts once.
func (conn *attackConn) countClose(err error) {
	if err != nil && conn.run.ctx.Err() == nil && !errors.Is(err, net.ErrClosed) {
		conn.run.closed.Add(1)
	}
}

// pause sleeps for d or until the attack ends, and reports whether the attack is still
// running.
func (run *attackRun) pause(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-run.ctx.Done():
	}
	return run.ctx.Err() == nil
}
