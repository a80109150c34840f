package cli

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
)

// lockstep is a proxy that counts round trips. It holds responses until the brokers have answered
// every request and the clients have paused. A request that comes late joins the next round.
type lockstep struct {
	mu         sync.Mutex
	unanswered int
	quiet      int      // ticks since the last request
	held       []func() // each delivers a response
	changes    int      // in this round
	counts     lockstepCounts
}

type lockstepCounts struct{ rounds, connections, mostChanges int }

func startLockstep(t *testing.T) *lockstep {
	l := &lockstep{}
	go func() {
		for t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
			l.tick()
		}
	}()
	return l
}

func (l *lockstep) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.quiet++
	if l.quiet < 4 || l.unanswered > 0 || len(l.held) == 0 {
		return
	}
	for _, deliver := range l.held {
		deliver()
	}
	l.counts.rounds++
	l.counts.mostChanges = max(l.counts.mostChanges, l.changes)
	l.held = nil
	l.changes = 0
}

// take returns the counts since the last call.
func (l *lockstep) take() lockstepCounts {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.counts
	l.counts = lockstepCounts{}
	return counts
}

// startBroker returns the address of a new broker behind l.
func (l *lockstep) startBroker(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	b := brokertest.Start(t, func(c *broker.Config) { c.Listeners[0].Port = listener.Addr().(*net.TCPAddr).Port })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.relay(conn, b.Plain)
		}
	}()
	return listener.Addr().String()
}

func (l *lockstep) relay(conn net.Conn, address string) {
	defer conn.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer server.Close()
	l.mu.Lock()
	l.counts.connections++
	l.mu.Unlock()
	for request := nextFrame(conn); request != nil; request = nextFrame(conn) {
		l.mu.Lock()
		l.unanswered++
		// Other changes share their API with a validation.
		if slices.Contains([]kmsg.Key{kmsg.DeleteTopics, kmsg.DeleteGroups, kmsg.OffsetCommit}, kmsg.Key(request[5])) {
			l.changes++
		}
		l.mu.Unlock()

		_, _ = server.Write(request) // the command reports a missing response
		response := nextFrame(server)

		l.mu.Lock()
		l.unanswered--
		l.quiet = 0
		l.held = append(l.held, func() { _, _ = conn.Write(response) })
		l.mu.Unlock()
	}
}

// nextFrame returns a request or response with its size, or nil at the end.
func nextFrame(r io.Reader) []byte {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(r, frame); err != nil {
		return nil
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	if _, err := io.ReadFull(r, frame[4:]); err != nil {
		return nil
	}
	return frame
}
