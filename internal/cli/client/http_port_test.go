package client

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/exit"
)

func pipeTo(serve func(net.Conn)) kgo.Opt {
	return kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			serve(server)
		}()
		return client, nil
	})
}

func TestDialSaysThatAPortSpeaksHTTP(t *testing.T) {
	const speaksHTTP = "cannot reach broker:9404: that port speaks HTTP"
	rejectIf := func(isComplete func(request string) bool) func(net.Conn) {
		return func(c net.Conn) {
			request := make([]byte, 1024)
			if n, _ := c.Read(request); isComplete(string(request[:n])) {
				_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n")
			}
			_, _ = io.Copy(io.Discard, c)
		}
	}
	for name, tt := range map[string]struct {
		serve func(net.Conn)
		want  string
	}{
		"responds at once": {rejectIf(func(string) bool { return true }), speaksHTTP},
		"waits for a line": {rejectIf(func(request string) bool { return request == httpProbe }), speaksHTTP},
		"never responds":   {rejectIf(func(string) bool { return false }), "cannot reach broker:9404 in 5s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, err := Dial(t.Context(), "broker:9404", pipeTo(tt.serve))
				checkError(t, err, exit.Unreachable, tt.want)
			})
		})
	}
}

func TestRealHTTPServerIsRecognized(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	address := server.Listener.Addr().String()
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if !(&Cluster{Client: client}).speaksHTTP(t.Context(), address) {
		t.Error("got no HTTP response to the probe")
	}
	// A TLS client reads the response as a record header.
	if err := (tls.RecordHeaderError{RecordHeader: [5]byte([]byte(httpStart))}); !isHTTPResponse(err) {
		t.Errorf("%v is not taken for HTTP", err)
	}
}
