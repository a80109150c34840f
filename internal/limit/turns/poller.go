package turns

import (
	"fmt"
	"os"
	"syscall"
)

// Poller lets one goroutine yield to the network. Unlike runtime.Gosched, that also runs the
// goroutines whose sockets have become ready.
type Poller struct {
	read, write *os.File
	raw         syscall.RawConn
	step        func(fd uintptr) (done bool) // p.signalThenDrain, allocated once
	signaled    bool
	signal      [1]byte
}

// OpenPoller returns a Poller, which holds a pipe until Close.
func OpenPoller() (*Poller, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("open a pipe: %w", err)
	}
	p := &Poller{read: read, write: write}
	p.step = p.signalThenDrain
	p.raw, _ = read.SyscallConn() // fails only for a nil file
	return p, nil
}

// AwaitIdle returns when Go has polled the network: once a processor has nothing to run, and
// otherwise after 10 ms. It makes the pipe readable, and waits until Go notices that.
func (p *Poller) AwaitIdle() {
	p.signaled = false
	_ = p.raw.Read(p.step) // after an error, the next turn only starts early
}

func (p *Poller) signalThenDrain(fd uintptr) (done bool) {
	if p.signaled {
		_, _ = syscall.Read(int(fd), p.signal[:])
		return true
	}
	p.signaled = true
	_, err := p.write.Write(p.signal[:])
	return err != nil
}

// Close releases the pipe.
func (p *Poller) Close() {
	p.read.Close()
	p.write.Close()
}
