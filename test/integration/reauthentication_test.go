package integration

import (
	"crypto/x509/pkix"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kaasd/internal/auth/certificate"
	"kaasd/internal/broker"
)

// tlsUser returns a credentials file entry for a user with a client certificate.
func tlsUser(name, cn string) string {
	return fmt.Sprintf(`{"username":%q,"authType":"tls","tlsCN":%q}`, name, cn)
}

func usersFile(entries ...string) string {
	file := `{"users":[`
	for i, e := range entries {
		if i > 0 {
			file += ","
		}
		file += e
	}
	return file + "]}"
}

// A reload that maps a certificate to another principal closes its connections, even
// during a fetch. Other connections stay open.
func TestReloadClosesRemappedTLSConnections(t *testing.T) {
	t.Parallel()
	carol, dave := tlsUser("carol", "carol.example"), tlsUser("dave", "dave.example")
	for name, next := range map[string]string{
		"removed":                  usersFile(dave),
		"another tlsCN":            usersFile(tlsUser("carol", "caroline.example"), dave),
		"another authType":         usersFile(`{"username":"carol","authType":"plain","plainPassword":"p","tlsCN":"carol.example"}`, dave),
		"CN moved to another user": usersFile(tlsUser("eve", "carol.example"), dave),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newTestPKI(t)
			b, path := startWithCredentials(t, usersFile(carol, dave), n.listeners, func(c *broker.Config) { c.TLS.ClientAuth = certificate.Required })
			dialCN := func(cn string) *rawClient { return mustDialTLS(t, b.SSL, n.client(pkix.Name{CommonName: cn})) }
			unaffected, idle, fetching := dialCN("dave.example"), dialCN("carol.example"), dialCN("carol.example")
			for _, p := range []*rawClient{unaffected, idle, fetching} {
				p.versions()
			}
			fetch := fetchRequest("t", 0)
			fetch.MaxWaitMs, fetch.MinBytes = 600_000, 50<<20
			fetching.send(12, fetch)
			reloadCredentials(t, b, path, next)
			idle.expectClosed()
			eventually(t, "carol has no connections", func() bool {
				return scrape(t, b).sum("kaasd_connections", "listener", "SSL") == 1
			})
			unaffected.mustProduce("t", batch(10))
			again := dialCN("carol.example") // authenticates as the new principal
			again.versions()
		})
	}
}

// With a short session lifetime, franz-go reauthenticates without losing records
// (KIP-368).
func TestClientReauthenticates(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, carol), func(c *broker.Config) { c.SessionLifetime = 1500 * time.Millisecond })
	client, err := kgo.NewClient(kgo.SeedBrokers(b.SASL), kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0),
		kgo.SASL(scram.Auth{User: carol.name, Pass: carol.password}.AsSha512Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	logins := func() float64 { return scrape(t, b).sum("kaasd_authentications_total", "result", "success") }
	produced := int64(0)
	eventually(t, "the client has logged in five times", func() bool {
		r := client.ProduceSync(t.Context(), &kgo.Record{Value: []byte("x")})
		if err := r.FirstErr(); err != nil {
			t.Fatal(err)
		}
		if got := r[0].Record.Offset; got != produced {
			t.Fatalf("record %d has offset %d", produced, got)
		}
		produced++
		return logins() >= 5
	})
	if got := scrape(t, b).sum("kaasd_authentications_total", "result", "failure"); got != 0 {
		t.Errorf("%v logins failed", got)
	}
}
