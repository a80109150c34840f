package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

const closedBeforeLogin = "kaasd_connections_closed_before_login_total"

func startWithLoginLog(t *testing.T, options ...func(*broker.Config)) (*brokertest.Broker, func() []string) {
	core, logs := observer.New(zap.InfoLevel)
	b := brokertest.StartLogged(t, zap.New(core), append(options, withCredentials(t, credentials(t, alice)))...)
	return b, func() (lines []string) {
		for _, line := range logs.FilterMessage("connection closed before a login").All() {
			fields := line.ContextMap()
			if peer := fmt.Sprint(fields["peer"]); !strings.HasPrefix(peer, "127.0.0.1:") {
				t.Errorf("got the peer %q", peer)
			}
			lines = append(lines, fmt.Sprint(fields["client_id"], " ", fields["cause"]))
		}
		return lines
	}
}

func (p *rawClient) handshake(mechanism string) kafka.Code {
	return call[message.SaslHandshakeResponse](p, 1, &message.SaslHandshakeRequest{Mechanism: mechanism}).ErrorCode
}

func TestConnectionClosedBeforeALoginLeavesATrace(t *testing.T) {
	t.Parallel()
	b, logged := startWithLoginLog(t)
	forgotten := func(p *rawClient) {
		p.versions()
		p.send(1, &message.MetadataRequest{})
	}
	var want []string
	counts := map[string]float64{}
	for _, tt := range []struct {
		clientID, cause string
		run             func(*rawClient)
	}{
		{"old-app", "no_login", forgotten},
		{"other-app", "no_login", forgotten},
		{"old-app", "unsupported_mechanism", func(p *rawClient) { p.handshake("GSSAPI") }},
		{"no-handshake", "invalid_request", func(p *rawClient) { p.send(1, &message.SaslAuthenticateRequest{AuthBytes: []byte{}}) }},
		{"two-handshakes", "invalid_request", func(p *rawClient) { p.handshake("PLAIN"); p.handshake("PLAIN") }},
		{"late-versions", "invalid_request", func(p *rawClient) { p.handshake("PLAIN"); p.versions() }},
		{"no-token", "invalid_request", func(p *rawClient) { p.handshake("PLAIN"); p.send(1, &message.MetadataRequest{}) }},
		{"abc", "invalid_request", func(p *rawClient) { p.writeRaw(framed(header(120, 0))) }},
		{"abc", "no_login", func(p *rawClient) { p.writeRaw(framed(header(int16(kafka.KeyMetadata), 99))) }},
		{"probe", "", func(p *rawClient) { p.versions(); p.send(0, &message.ApiVersionsRequest{}) }},
		{"logged-in", "", func(p *rawClient) { p.login("alice", "a-secret"); p.writeRaw(framed(header(120, 0))) }},
	} {
		p := dial(t, b.SASL)
		p.clientID = tt.clientID
		tt.run(p)
		p.expectClosed()
		if tt.cause != "" {
			want = append(want, tt.clientID+" "+tt.cause)
			counts[tt.cause]++
		}
	}
	if got := logged(); !slices.Equal(got, want) {
		t.Errorf("got the lines %q, want %q", got, want)
	}

	// Retries are counted, but neither fill the log nor lock the address out.
	start := time.Now()
	for range 50 {
		p := dial(t, b.SASL)
		p.clientID = "old-app"
		forgotten(p)
		p.expectClosed()
		counts["no_login"]++
	}
	if got, most := len(logged())-len(want), 1+int(time.Since(start)/limit.LogInterval); got > most {
		t.Errorf("got %d more lines, want at most %d", got, most)
	}
	dialAs(t, b.SASL, "alice", "a-secret")
	metrics := scrape(t, b)
	for cause, n := range counts {
		if got := metrics.sum(closedBeforeLogin, "listener", "SASL_PLAINTEXT", "cause", cause); got != n {
			t.Errorf("%s: got %v, want %v", cause, got, n)
		}
	}
	if got := metrics.sum("kaasd_authentications_total", "result", "failure"); got != 0 {
		t.Errorf("got %v failed logins, want 0", got)
	}
}

func TestOnlyALoginThatHasBegunTimesOut(t *testing.T) {
	t.Parallel()
	b, logged := startWithLoginLog(t, func(c *broker.Config) { c.Network.LoginTimeout = 5 * time.Second })
	stuck := dial(t, b.SASL)
	stuck.clientID = "stuck"
	stuck.handshake("PLAIN")
	silent, probe := dial(t, b.SASL), dial(t, b.SASL)
	probe.versions()
	for _, p := range []*rawClient{stuck, silent, probe} {
		p.expectClosed()
	}
	if got, want := logged(), []string{"stuck timeout"}; !slices.Equal(got, want) {
		t.Errorf("got the lines %q, want %q", got, want)
	}
	if got := scrape(t, b).sum(closedBeforeLogin); got != 1 {
		t.Errorf("got %v connections, want 1", got)
	}
}
