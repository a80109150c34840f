package integration

import (
	"slices"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

// withInternalListener adds a third listener, which offers only PLAIN and has
// its own users.
func withInternalListener(c *broker.Config) {
	c.Listeners = append(c.Listeners, server.Listener{Name: "INTERNAL", Protocol: server.SASLPlaintext, Address: "127.0.0.1:0", Host: "127.0.0.1"})
	c.ListenerSASLMechanisms = map[string][]string{"INTERNAL": {"PLAIN"}}
	c.PlainUsers = map[string]map[string]string{"INTERNAL": {"admin": "jaas-secret", "alice": "jaas-secret"}}
}

func TestJAASUsersBelongToTheirListener(t *testing.T) {
	t.Parallel()
	b, _ := startWithCredentials(t, credentials(t, alice, bob), withInternalListener)
	external, internal := b.Listeners()[1], b.Listeners()[2]
	for _, test := range []struct {
		listener       server.Listener
		user, password string
		want           kafka.Code
	}{
		{internal, "admin", "jaas-secret", kafka.NoError},
		{internal, "admin", "wrong", kafka.SASLAuthenticationFailed},
		{external, "admin", "jaas-secret", kafka.SASLAuthenticationFailed},
		{internal, "alice", "jaas-secret", kafka.NoError},
		{internal, "alice", alice.password, kafka.SASLAuthenticationFailed},
		{external, "alice", alice.password, kafka.NoError},
		{internal, "bob", bob.password, kafka.NoError},
	} {
		if got := dial(t, test.listener.Advertised()).login(test.user, test.password); got != test.want {
			t.Errorf("%s with %s on %s: got %s, want %s", test.user, test.password, test.listener.Name, got, test.want)
		}
	}
}

func TestJAASUsersSurviveCredentialsReload(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, alice, bob), withInternalListener)
	external, internal := b.Listeners()[1].Advertised(), b.Listeners()[2].Advertised()
	fromJAAS, fromFile := dialAs(t, internal, "alice", "jaas-secret"), dialAs(t, external, "alice", alice.password)
	reloadCredentials(t, b, path, credentials(t, bob))
	fromFile.expectClosed()
	fromJAAS.mustProduce("t", batch(10))
	dialAs(t, internal, "alice", "jaas-secret").mustProduce("t", batch(10))
}

func TestListenerOffersOnlyItsMechanisms(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, withInternalListener)
	got := call[message.SaslHandshakeResponse](dial(t, b.Listeners()[2].Advertised()), 1, &message.SaslHandshakeRequest{Mechanism: "SCRAM-SHA-512"})
	if got.ErrorCode != kafka.UnsupportedSASLMechanism || !slices.Equal(got.Mechanisms, []string{"PLAIN"}) {
		t.Errorf("got %+v, want UNSUPPORTED_SASL_MECHANISM and PLAIN", got)
	}
}

func TestCredentialsFileOverridesStaticScramUser(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, carol), func(c *broker.Config) { c.ScramUsers = map[string]string{"carol": "static"} })
	login := func(a account, want kafka.Code) *rawClient {
		t.Helper()
		p := dial(t, b.SASL)
		if all, _ := authenticate(p, a.saslMechanism(), func() {}); all[len(all)-1].ErrorCode != want {
			t.Fatalf("%v: got %s, want %s", a, all[len(all)-1].ErrorCode, want)
		}
		return p
	}
	login(account{"carol", "static", kafka.ScramSHA512}, kafka.SASLAuthenticationFailed)
	fromFile, static := login(carol, kafka.NoError), login(account{"carol", "static", kafka.ScramSHA256}, kafka.NoError)
	reloadCredentials(t, b, path, credentials(t))
	fromFile.expectClosed()
	static.mustProduce("t", batch(10))
	login(account{"carol", "static", kafka.ScramSHA512}, kafka.NoError)
}
