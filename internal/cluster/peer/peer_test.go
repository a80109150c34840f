package peer_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/cluster/peer"
	"kaasd/internal/cluster/peer/peertest"
	"kaasd/internal/kafka"
)

type message struct {
	Name  string
	Codes map[[2]int32]kafka.Code
}

var (
	echo = peer.Method[message, message]{Name: "test/echo"}
	ping = peer.Method[struct{}, struct{}]{Name: "test/ping"}
)

func handlePing(n *peer.Node, f func(context.Context) error) {
	ping.Handle(n, func(ctx context.Context, _ struct{}) (struct{}, error) { return struct{}{}, f(ctx) })
}

func callPing(ctx context.Context, from *peer.Node, to kafka.BrokerID) error {
	_, err := ping.Call(ctx, from, to, struct{}{})
	return err
}

func succeed(context.Context) error { return nil }

func wantUnavailable(t *testing.T, err error, cause string) {
	t.Helper()
	if !errors.Is(err, peer.ErrUnavailable) || !strings.Contains(err.Error(), cause) {
		t.Errorf("got error %v, want ErrUnavailable with %q", err, cause)
	}
}

func TestLocalAndRemoteCallsAgree(t *testing.T) {
	nodes := peertest.Start(t, 2)
	echo.Handle(nodes[0], func(_ context.Context, m message) (message, error) { return m, nil })
	want := message{Name: "not UTF-8: \xff", Codes: map[[2]int32]kafka.Code{{1, 2}: kafka.NotCoordinator}}
	for _, from := range nodes {
		got, err := echo.Call(t.Context(), from, 0, want)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("from broker %d: error %v, response (-want +got):\n%s", from.Self(), err, diff)
		}
		for _, want := range []error{nil, kafka.Errorf(kafka.NotCoordinator, "shard 3 moved"), errors.New("no code")} {
			handlePing(nodes[0], func(context.Context) error { return want })
			got := callPing(t.Context(), from, 0)
			if kafka.CodeOf(got) != kafka.CodeOf(want) || kafka.MessageOf(got) != kafka.MessageOf(want) || errors.Is(got, peer.ErrUnavailable) {
				t.Errorf("from broker %d: got error %v, want %v", from.Self(), got, want)
			}
		}
	}
}

func TestCallWithoutResponseIsUnavailable(t *testing.T) {
	nodes := peertest.Start(t, 2)
	wantUnavailable(t, callPing(t.Context(), nodes[0], 0), "no handler")
	wantUnavailable(t, callPing(t.Context(), nodes[0], 1), "unknown method")
	wantUnavailable(t, callPing(t.Context(), nodes[0], 7), "not registered")
	handlePing(nodes[1], func(context.Context) error { panic("handler bug") })
	wantUnavailable(t, callPing(t.Context(), nodes[0], 1), "broker 1")
}

func TestServerRejectsUnregisteredCallers(t *testing.T) {
	nodes := peertest.Start(t, 3)
	var calls atomic.Int32
	handlePing(nodes[0], func(context.Context) error { calls.Add(1); return nil })
	if err := callPing(t.Context(), nodes[1], 0); err != nil {
		t.Fatal(err)
	}
	nodes[0].SetDirectory(peertest.Directory(nodes[:1]))
	wantUnavailable(t, callPing(t.Context(), nodes[1], 0), "not a registered broker") // on its open connection
	wantUnavailable(t, callPing(t.Context(), nodes[2], 0), "broker 0")                // at the handshake
	if got := calls.Load(); got != 1 {
		t.Errorf("the handler ran %d times, want 1", got)
	}
}

// wrongAddress lists the same address for every broker.
type wrongAddress struct {
	peertest.Directory
	address string
}

func (d wrongAddress) Peer(id kafka.BrokerID) (address, fingerprint string, ok bool) {
	_, fingerprint, ok = d.Directory.Peer(id)
	return d.address, fingerprint, ok
}

func TestCallerRejectsAnotherBrokersCertificate(t *testing.T) {
	nodes := peertest.Start(t, 3)
	handlePing(nodes[2], succeed)
	nodes[0].SetDirectory(wrongAddress{nodes, nodes[2].Address()})
	if err := callPing(t.Context(), nodes[0], 2); err != nil {
		t.Fatal(err)
	}
	wantUnavailable(t, callPing(t.Context(), nodes[0], 1), "cluster.advertise")
}

func TestCallFollowsNewRegistration(t *testing.T) {
	nodes := peertest.Start(t, 3)
	handlePing(nodes[2], succeed)
	wantUnavailable(t, callPing(t.Context(), nodes[0], 1), "unknown method")
	nodes[0].SetDirectory(peertest.Directory{nodes[0], nodes[2]})
	if err := callPing(t.Context(), nodes[0], 1); err != nil {
		t.Error(err)
	}
}

func TestCancellationReachesHandler(t *testing.T) {
	nodes := peertest.Start(t, 2)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan struct{})
	handlePing(nodes[1], func(ctx context.Context) error {
		cancel()
		<-ctx.Done()
		close(ended)
		return ctx.Err()
	})
	wantUnavailable(t, callPing(ctx, nodes[0], 1), "context canceled")
	<-ended
}

func TestRunWaitsForHandlers(t *testing.T) {
	caller := peertest.Start(t, 1)[0]
	server, err := peer.Listen(peer.Options{Self: 1, Listen: "127.0.0.1:0"}, zap.NewNop(), nil)
	if err != nil {
		t.Fatal(err)
	}
	caller.SetDirectory(peertest.Directory{caller, server})
	server.SetDirectory(peertest.Directory{caller, server})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	callFailed := make(chan error, 1)
	var callErr error
	handlePing(server, func(context.Context) error {
		stop()
		callErr = <-callFailed
		return nil
	})
	go func() { callFailed <- callPing(t.Context(), caller, 1) }()
	if err := server.Run(ctx); err != nil {
		t.Fatal(err)
	}
	wantUnavailable(t, callErr, "broker 1")
}

func TestOversizedRequestIsNotSent(t *testing.T) {
	nodes := peertest.Start(t, 2)
	_, err := echo.Call(t.Context(), nodes[0], 1, message{Name: strings.Repeat("x", 32<<20)})
	if err == nil || !strings.Contains(err.Error(), "exceed the maximum") {
		t.Errorf("got error %v, want the size limit", err)
	}
}
