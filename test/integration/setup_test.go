package integration

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/input/watch"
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

// startError starts a broker and returns the startup error, if any.
func startError(t *testing.T, options ...func(*broker.Config)) error {
	t.Helper()
	_, err := brokertest.Try(t, zap.NewNop(), options...)
	return err
}

func hostPort(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

func noErrors(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func startWithCredentials(t *testing.T, content string, options ...func(*broker.Config)) (*brokertest.Broker, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials.json")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	b := brokertest.Start(t, append(options, func(c *broker.Config) { c.CredentialsFile = path })...)
	dial(t, b.Plain).newTopic("t")
	return b, path
}

// reloadCredentials replaces the credentials file and waits until it is applied.
func reloadCredentials(t *testing.T, b *brokertest.Broker, path, content string) {
	t.Helper()
	replaceFile(t, path, content)
	if r := b.Reload(watch.TriggerSignal); r.Err != nil {
		t.Fatalf("reload: %v", r.Err)
	}
}

func noRebalanceDelay(c *broker.Config) { c.Properties["group.initial.rebalance.delay.ms"] = "0" }

// allowEveryone makes every login an administrator.
func allowEveryone(c *broker.Config) { c.Access.Enabled, c.Access.AllowEveryoneIfNoACL = true, true }
