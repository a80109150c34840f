package integration

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// withCredentials configures a credentials file with the given content.
func withCredentials(t *testing.T, content string) func(*broker.Config) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, content)
	return func(c *broker.Config) { c.CredentialsFile = path }
}

// replaceFile atomically creates or replaces a file.
func replaceFile(t *testing.T, path, content string) {
	t.Helper()
	next := path + ".next"
	if err := os.WriteFile(next, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(next, path); err != nil {
		t.Fatal(err)
	}
}

// withTempDataDir stores data on disk. Reuse the option to restart on the same data.
func withTempDataDir(t *testing.T) func(*broker.Config) {
	t.Helper()
	return withDataDir(t.TempDir())
}

func withDataDir(dir string) func(*broker.Config) {
	return func(c *broker.Config) { c.DataDir, c.Storage.DiskReserve = dir, 0 }
}

// dialAs connects and authenticates with SASL/PLAIN.
func dialAs(t *testing.T, address, user, password string) *rawClient {
	t.Helper()
	p := dial(t, address)
	if code := p.login(user, password); code != kafka.NoError {
		t.Fatalf("log in as %s: %s", user, code)
	}
	return p
}

func (p *rawClient) login(user, password string) kafka.Code {
	p.t.Helper()
	shake := call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
	if shake.ErrorCode != kafka.NoError {
		p.t.Fatalf("handshake: %s", shake.ErrorCode)
	}
	token := []byte("\x00" + user + "\x00" + password)
	return call[message.SaslAuthenticateResponse](p, 2, &message.SaslAuthenticateRequest{AuthBytes: token}).ErrorCode
}

// startsNot gives the error of a broker that cannot be made.
func startsNot(options ...func(*broker.Config)) error {
	c := broker.Default()
	c.Listeners[0].Address, c.HTTP.Listen = "127.0.0.1:0", ""
	for _, change := range options {
		change(&c)
	}
	b, err := broker.New(c, zap.NewNop())
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(context.Background(), time.Minute)
	defer stop()
	return b.Run(ctx)
}

// startDoomed runs a broker that cannot end well, until the test ends, and gives
// the address of its first listener.
func startDoomed(t *testing.T, options ...func(*broker.Config)) string {
	t.Helper()
	c := broker.Default()
	c.Listeners[0].Address, c.HTTP.Listen = "127.0.0.1:0", ""
	for _, change := range options {
		change(&c)
	}
	b, err := broker.New(c, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-ended; err == nil {
			t.Error("the broker ended well")
		}
	})
	<-b.Ready()
	return b.Listeners()[0].Address
}

func hostPort(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
