// Package control connects local commands to a running broker, through a Unix socket in
// its data directory. Only the broker's user and root can open the socket. They can already
// read the directory, so the socket serves what the HTTP port must not.
//
// Each message is a line of JSON with a value or an error. The first names the operation,
// whose handler defines the rest. Closing the connection ends the operation, so a killed
// command holds nothing.
package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"kaasd/internal/ctxtime"
)

// Dir is the entry of the data directory that holds the socket and
// SnapshotDir. It is removed when the broker stops or starts. Releases reject other unknown
// entries in a cluster's data directory, but ignore hidden ones.
const Dir = ".control"

// SnapshotDir holds the hard links of a backup. It is relative to the data directory.
const SnapshotDir = Dir + "/" + snapshotName

const (
	socketName   = "socket"
	snapshotName = "snapshot"
	// maxAddress is the longest path that fits the address of a socket on all systems.
	maxAddress = 103
	// idleTimeout ends a connection whose other side is suspended or hangs.
	idleTimeout = 10 * time.Minute
)

// ErrClosed reports that the other side has ended the connection.
var ErrClosed = errors.New("the connection to the control socket was closed")

// A Handler serves one operation. Its error is sent to the command.
type Handler func(context.Context, *Conn) error

// Conn is one side of a connection. It is not safe for concurrent use.
type Conn struct {
	conn    net.Conn
	decoder *json.Decoder
	unwatch func() bool
}

type message struct {
	Value any    `json:"value,omitempty"`
	Error string `json:"error,omitempty"`
}

func newConn(ctx context.Context, c net.Conn) *Conn {
	return &Conn{c, json.NewDecoder(c), context.AfterFunc(ctx, func() { c.Close() })}
}

// Send sends a value.
func (c *Conn) Send(v any) error { return c.send(message{Value: v}) }

func (c *Conn) send(m message) error {
	_ = c.conn.SetDeadline(time.Now().Add(idleTimeout)) // the write reports a closed connection
	if err := json.NewEncoder(c.conn).Encode(m); err != nil {
		return fmt.Errorf("%w: %v", ErrClosed, err)
	}
	return nil
}

// Receive stores the next value in v, which may be nil, or returns the other side's error.
func (c *Conn) Receive(v any) error {
	_ = c.conn.SetDeadline(time.Now().Add(idleTimeout)) // the read reports a closed connection
	m := message{Value: v}
	if err := c.decoder.Decode(&m); err != nil {
		return fmt.Errorf("%w: %v", ErrClosed, err)
	}
	if m.Error != "" {
		return errors.New(m.Error)
	}
	return nil
}

// Close ends the operation.
func (c *Conn) Close() {
	c.unwatch()
	c.conn.Close()
}

// Dial starts an operation on the broker that uses dataDir. The connection closes when ctx ends.
func Dial(ctx context.Context, dataDir, operation string) (*Conn, error) {
	var conn net.Conn
	err := withAddress(dataDir, func(address string) (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, "unix", address)
		return err
	})
	if err != nil {
		return nil, err
	}
	c := newConn(ctx, conn)
	if err := c.Send(operation); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// withAddress calls use with an address of the socket. On Linux, a path that is too long is
// reached through a descriptor of its directory.
func withAddress(dataDir string, use func(address string) error) error {
	name := filepath.Join(dataDir, Dir, socketName)
	address := name
	if name[0] == '@' { // it would be an abstract socket, which has no permissions
		address = "./" + name
	}
	if len(address) > maxAddress && runtime.GOOS == "linux" {
		dir, err := os.Open(filepath.Dir(name))
		if err != nil {
			return err
		}
		defer dir.Close()
		address = fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), socketName)
	}
	err := use(address)
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("%s: %w", name, op.Err)
	}
	return err
}

// Server accepts commands.
type Server struct {
	dir      string
	listener *net.UnixListener
}

// Listen creates the socket, after removing what a killed broker has left. The caller holds
// the lock of dataDir, and must call Run.
func Listen(dataDir string) (*Server, error) {
	s := &Server{dir: filepath.Join(dataDir, Dir)}
	if err := removeLeftover(s.dir); err != nil {
		return nil, err
	}
	// The umask decides the mode of a new socket, so the directory is private until that is set.
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		return nil, err
	}
	err := withAddress(dataDir, func(address string) (err error) {
		s.listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: address})
		return err
	})
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(s.dir))
	}
	s.listener.SetUnlinkOnClose(false) // the address may name a closed descriptor
	if err := os.Chmod(filepath.Join(s.dir, socketName), 0o600); err != nil {
		return nil, errors.Join(err, s.listener.Close(), os.RemoveAll(s.dir))
	}
	_ = os.Chmod(s.dir, 0o750) // only lets the group copy the data directory
	return s, nil
}

// removeLeftover removes dir unless another program owns it. A data directory may be shared,
// and earlier releases did not use this name.
func removeLeftover(dir string) error {
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory (move it away and restart the broker)", dir)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Name() != socketName && e.Name() != snapshotName {
			return fmt.Errorf("%s has the unknown file %q (move it away and restart the broker)", dir, e.Name())
		}
	}
	return os.RemoveAll(dir)
}

// Run serves the operations until ctx ends, and then removes Dir.
func (s *Server) Run(ctx context.Context, handlers map[string]Handler) {
	var wg sync.WaitGroup
	wg.Go(func() {
		<-ctx.Done()
		s.listener.Close()
	})
	for ctx.Err() == nil {
		conn, err := s.listener.Accept()
		if err != nil {
			_ = ctxtime.Sleep(ctx, 100*time.Millisecond) // closed, or out of descriptors
			continue
		}
		wg.Go(func() { serve(ctx, newConn(ctx, conn), handlers) })
	}
	wg.Wait()
	_ = os.RemoveAll(s.dir) // the next start tries again
}

func serve(ctx context.Context, c *Conn, handlers map[string]Handler) {
	defer c.Close()
	var operation string
	if c.Receive(&operation) != nil {
		return
	}
	err := fmt.Errorf("the broker does not support the operation %q", operation)
	if handler := handlers[operation]; handler != nil {
		err = handler(ctx, c)
	}
	if err != nil {
		_ = c.send(message{Error: err.Error()}) // the command may be gone
	}
}
