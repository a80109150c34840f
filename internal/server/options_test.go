package server

import (
	"context"
	"strings"
	"testing"

	"go.uber.org/zap"
)

func TestListenErrors(t *testing.T) {
	taken := start(t, testOptions(), &handler{serve: echo})
	address := taken.Listeners()[0].Address
	port := address[strings.LastIndex(address, ":")+1:]
	tests := map[string]struct{ address, want string }{
		"in use":            {address, "port " + port + " on 127.0.0.1 is in use"},
		"non-local address": {"192.0.2.1:0", "192.0.2.1 is not an address of this machine"},
		"invalid host":      {"invalid..host:0", "cannot resolve host invalid..host"},
		"second listener":   {address, "port " + port + " on 127.0.0.1 is in use"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			o := testOptions()
			o.Listeners = append(o.Listeners, Listener{Name: "SECOND", Protocol: Plaintext, Address: test.address})
			s := New(o, &handler{serve: echo}, zap.NewNop(), nil)
			err := s.Listen()
			if err == nil || err.Error() != test.want {
				t.Errorf("got %v, want %s", err, test.want)
			}
		})
	}
}

func TestListenersReportBoundPort(t *testing.T) {
	o := testOptions()
	o.Listeners = append(o.Listeners, Listener{
		Name: "EXTERNAL", Protocol: SASLPlaintext, Address: "127.0.0.1:0", Host: "broker.example.com", Port: 30092})
	r := start(t, o, &handler{serve: echo})
	got := r.Listeners()
	if strings.HasSuffix(got[0].Address, ":0") || got[0].Port == 0 {
		t.Errorf("got %+v, want the port that was bound", got[0])
	}
	if got[1].Host != "broker.example.com" || got[1].Port != 30092 {
		t.Errorf("got %+v, want the advertised host and port kept", got[1])
	}
}

func TestConnectionsLeaveDescriptors(t *testing.T) {
	for descriptors, want := range map[uint64]int{
		0: 8, 64: 16, 1024: 736, 20000: 14968, 1 << 63: 805306336,
	} {
		if got := connectionsForDescriptors(descriptors); got != want {
			t.Errorf("%d descriptors: got %d connections, want %d", descriptors, got, want)
		}
	}
}

func TestProbeBindsNothing(t *testing.T) {
	r := start(t, testOptions(), &handler{serve: echo})
	taken := r.Listeners()
	if err := Probe(taken); err == nil || !strings.HasSuffix(err.Error(), "is in use") {
		t.Errorf("got %v, want the port in use", err)
	}
	r.end()
	for range 2 {
		if err := Probe(taken); err != nil {
			t.Error(err)
		}
	}
}

func TestRunAfterListenFailed(t *testing.T) {
	o := testOptions()
	o.Listeners = append(o.Listeners, Listener{Name: "SECOND", Protocol: Plaintext, Address: "192.0.2.1:0"})
	s := New(o, &handler{serve: echo}, zap.NewNop(), nil)
	if err := s.Listen(); err == nil {
		t.Fatal("bound an address of another machine")
	}
	done, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Run(done); err != nil {
		t.Error(err)
	}
}

func TestCloseQueueLeavesDescriptors(t *testing.T) {
	for descriptors, want := range map[uint64]int{0: 16, 256: 16, 1024: 64, 20000: 1250, 1 << 63: 4096} {
		if got := closeQueueCapacity(descriptors); got != want {
			t.Errorf("%d descriptors: got close queue capacity %d, want %d", descriptors, got, want)
		}
		if keep := int(min(descriptors, 1<<30)) - connectionsForDescriptors(descriptors); descriptors >= 256 && 2*closeQueueCapacity(descriptors) > keep {
			t.Errorf("%d descriptors: the close queue takes more than half of the %d reserved ones", descriptors, keep)
		}
	}
}
