package server

import (
	"context"
	"errors"
	"io"
	"syscall"
	"testing"
)

func TestResetNewConnections(t *testing.T) {
	serve := func(_ context.Context, r *Request) (Response, error) {
		resp, err := reply(nil), errors.New("unavailable")
		switch string(r.Frame) {
		case "handler fails":
			return Response{}, err
		case "commit fails":
			resp.Wait = func(context.Context) error { return err }
		}
		return resp, nil
	}
	tests := []struct {
		name                      string
		off, tls, unauthenticated bool
		responses                 int
		request                   string // empty stops the server instead
		want                      error
	}{
		{name: "first request", request: "handler fails", want: syscall.ECONNRESET},
		{name: "after ApiVersions", responses: 1, request: "handler fails", want: syscall.ECONNRESET},
		{name: "TLS", tls: true, responses: 1, request: "handler fails", want: syscall.ECONNRESET},
		{name: "commit", responses: 1, request: "commit fails", want: syscall.ECONNRESET},
		{name: "shutdown", responses: 1, want: syscall.ECONNRESET},
		{name: "later request", responses: 2, request: "handler fails", want: io.EOF},
		{name: "later shutdown", responses: 2, want: io.EOF},
		{name: "SASL missing", unauthenticated: true, request: "handler fails", want: io.EOF},
		{name: "option off", off: true, request: "handler fails", want: io.EOF},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o, config := tlsOptions(t)
			if !tt.tls {
				o = testOptions()
			}
			o.ResetNewConnections = !tt.off
			s := start(t, o, &handler{serve: serve, unauthenticated: func() bool { return tt.unauthenticated }})
			c := s.dial()
			if tt.tls {
				c = c.encrypted(config)
			}
			for range tt.responses {
				c.send(framed([]byte("request succeeds")))
				c.receive()
			}
			if tt.request == "" {
				s.stop()
			} else {
				c.send(framed([]byte(tt.request)))
			}
			if _, err := readFrame(c); !errors.Is(err, tt.want) {
				t.Errorf("got %v, want %v", err, tt.want)
			}
		})
	}
}
