// Package harness runs real processes for tests and benchmarks: the kaasd binary,
// etcd, MinIO, Apache Kafka and Kafka's Java tools. For a broker inside the test process,
// use kaasd/internal/broker/brokertest.
package harness

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Timeout bounds every wait. It is generous so that a slow machine does not fail a test.
const Timeout = 3 * time.Minute

// Process is a child process whose output is captured.
type Process struct {
	cmd    *exec.Cmd
	output lockedBuffer
	exited chan struct{}
	err    error // result of Wait; valid once exited is closed
}

// Start starts cmd. It captures standard error, and standard output unless
// cmd.Stdout is set. If cmd.Stderr is set, it receives a copy of what is captured.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{cmd: cmd, exited: make(chan struct{})}
	p.output.copyTo, cmd.Stderr = cmd.Stderr, &p.output
	if cmd.Stdout == nil {
		cmd.Stdout = &p.output
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Output returns everything the process has written so far.
func (p *Process) Output() string { return p.output.String() }

// WaitUntil polls done until it returns true. It fails if the process exits first
// or Timeout passes.
func (p *Process) WaitUntil(done func() bool) error {
	deadline := time.After(Timeout)
	for delay := 2 * time.Millisecond; !done(); delay = min(delay*3/2, 250*time.Millisecond) {
		select {
		case <-p.exited:
			if done() {
				return nil
			}
			return p.withOutput(fmt.Errorf("exited early: %v", p.cmd.ProcessState))
		case <-deadline:
			return p.withOutput(fmt.Errorf("timed out after %v", Timeout))
		case <-time.After(delay):
		}
	}
	return nil
}

// WaitForOutput waits until the output contains text.
func (p *Process) WaitForOutput(text string) error {
	if err := p.WaitUntil(func() bool { return strings.Contains(p.Output(), text) }); err != nil {
		return fmt.Errorf("wait for %q: %w", text, err)
	}
	return nil
}

// Wait waits for the process to exit, and kills it after Timeout. It returns an
// error unless the exit status is 0.
func (p *Process) Wait() error {
	timer := time.AfterFunc(Timeout, p.Kill)
	defer timer.Stop()
	<-p.exited
	if p.err != nil {
		return p.withOutput(p.err)
	}
	return nil
}

// Stop sends SIGTERM and calls Wait. It may be called repeatedly.
func (p *Process) Stop() error {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // fails only if the process has exited
	return p.Wait()
}

// Kill sends SIGKILL and waits for the process to exit. It may be called repeatedly.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails only if the process has exited
	<-p.exited
}

// Pause suspends the process with SIGSTOP.
func (p *Process) Pause() { _ = p.cmd.Process.Signal(syscall.SIGSTOP) }

// Resume continues a paused process.
func (p *Process) Resume() { _ = p.cmd.Process.Signal(syscall.SIGCONT) }

// Exited reports whether the process has ended.
func (p *Process) Exited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// tailSize is the number of bytes of output that a failure shows.
const tailSize = 6000

// Tail returns the end of the output.
func (p *Process) Tail() string {
	out := p.Output()
	return out[max(0, len(out)-tailSize):]
}

func (p *Process) withOutput(err error) error {
	return fmt.Errorf("%s: %w\n%s", filepath.Base(p.cmd.Path), err, p.Tail())
}

// FreeAddress returns a loopback host:port that is currently unused. Like
// httptest.NewServer, it panics if it cannot listen.
func FreeAddress() string {
	address, err := freeAddress()
	if err != nil {
		panic(err)
	}
	return address
}

// IsListening reports whether address accepts a TCP connection.
func IsListening(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Root returns the repository's root directory: the closest ancestor of the working
// directory that contains go.mod.
func Root() string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return "."
}

type lockedBuffer struct {
	mu     sync.Mutex
	buf    bytes.Buffer
	copyTo io.Writer // may be nil
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.copyTo != nil {
		_, _ = b.copyTo.Write(p) // the capture does not depend on the copy
	}
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}
