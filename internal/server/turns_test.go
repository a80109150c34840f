package server

import (
	"bytes"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"kaasd/internal/turns"
)

// tenantHandler serves requests that consist of their tenant's name.
type tenantHandler struct{ handler }

func (h *tenantHandler) Connect(c Conn) (Session, error) {
	return &tenantSession{session: session{handler: &h.handler, conn: c}}, nil
}

type tenantSession struct {
	session
	user string
}

func (s *tenantSession) Serve(ctx context.Context, r *Request) (Response, error) {
	s.user = string(r.Frame)
	return s.session.Serve(ctx, r)
}

func (s *tenantSession) Tenant() turns.Tenant { return turns.Tenant{User: s.user, Weight: 1} }

func TestConnectionsDoNotEnlargeATenantsPartOfTheCPU(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const warmUp, measured = 500, 500
	var total, ofFew atomic.Int64
	var connected sync.WaitGroup
	connected.Add(1)
	done := make(chan struct{})
	r := start(t, testOptions(), &tenantHandler{handler{serve: func(_ context.Context, r *Request) (Response, error) {
		connected.Wait()
		n := total.Add(1)
		if n == warmUp+measured {
			close(done)
		}
		if n >= warmUp+measured {
			return Response{Close: true}, nil
		}
		if n >= warmUp && string(r.Frame) == "few" {
			ofFew.Add(1)
		}
		for begun := time.Now(); time.Since(begun) < turns.Slice; {
		}
		return Response{Work: time.Second}, nil // saturates a machine of any speed
	}}})
	for user, conns := range map[string]int{"few": 4, "many": 64} {
		for range conns {
			r.dial().send(bytes.Repeat(framed([]byte(user)), warmUp+measured))
		}
	}
	eventually(t, "all are connected", func() bool { return r.Connections() == 68 })
	connected.Done()
	<-done
	if got := 100 * ofFew.Load() / measured; got < 40 || got > 60 {
		t.Errorf("4 of 68 connections got %d%% of the requests, want 40 to 60%%", got)
	}
}
