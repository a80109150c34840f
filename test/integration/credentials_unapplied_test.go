package integration

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/config"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
)

const unappliedGauge = "kaasd_credentials_unapplied_users"

func expectUnapplied(t *testing.T, b *brokertest.Broker, reason string, users ...string) {
	t.Helper()
	metrics := scrape(t, b)
	expectEqual(t, "users with "+reason, metrics.sum(unappliedGauge, "reason", reason), float64(len(users)))
	for _, user := range users {
		expectEqual(t, reason+" of "+user, metrics.sum(unappliedGauge, "reason", reason, "user", user), 1)
	}
}

// denying returns an entry that denies a user the topic "secret".
func denying(user string) string {
	return `{"username":"` + user + `","authType":"external",
		"acls":[{"type":"deny","resource":{"type":"topic","name":"secret"},"operation":"All"}]}`
}

func fileWithACLs(entries ...string) string {
	return `{"version":2,"users":[` + strings.Join(entries, ",") + `]}`
}

func TestGaugeNamesQuotasThatAnOverrideHides(t *testing.T) {
	t.Parallel()
	for _, model := range []func(*broker.Config){userModel, kafkaModel} {
		b, path := startWithCredentials(t, fileQuota(`"producer_byte_rate":1000`), model)
		admin := dial(t, b.Plain)
		admin.alter("bob", set(kafka.ProducerByteRate, 5))      // the file has no quota for him
		admin.alter("alice", set(kafka.ProducerByteRate, 1000)) // the same as in the file
		expectUnapplied(t, b, "override")
		reloadCredentials(t, b, path, fileQuota(`"producer_byte_rate":2000`))
		expectUnapplied(t, b, "override", "alice")
		admin.alter("alice", unset(kafka.ProducerByteRate))
		expectUnapplied(t, b, "override")
	}
}

func TestGaugeNamesLoginsAndDenialsThatDoNotApply(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, fileWithACLs(
		`{"username":"good","authType":"plain","plainPassword":"p"}`,
		`{"username":"twice","authType":"plain","plainPassword":"p"}`,
		`{"username":"static","authType":"plain"}`,
		`{"username":"typo","authType":"plian","plainPassword":"p"}`,
		`{"username":"User:x","authType":"plain","plainPassword":"p"}`,
		`{"username":"no-listener","authType":"tls","tlsCN":"a"}`,
		denying("admin"), denying("oauth"),
	), func(c *broker.Config) { c.ScramUsers = map[string]string{"twice": "p", "static": "p"} })
	expectUnapplied(t, b, "other_password", "twice")
	expectUnapplied(t, b, "cannot_log_in", "typo", "User:x", "no-listener")
	expectUnapplied(t, b, "ignored_denial", "admin")

	golden(t, "metrics-unapplied.txt", scrape(t, b).families(unappliedGauge))

	var many []string
	for i := range 30 {
		many = append(many, fmt.Sprintf(`{"username":"u%d","authType":"plain"}`, i))
	}
	reloadCredentials(t, b, path, fileWithACLs(many...))
	expectEqual(t, "users", scrape(t, b).sum(unappliedGauge), 30)
	expectEqual(t, "users without a series", scrape(t, b).sum(unappliedGauge, "user", kafka.OtherLabel), 10)
}

func TestDenialThatAnonymousClientsWouldBypassIsRejected(t *testing.T) {
	t.Parallel()
	plain := server.Listener{Name: "PLAIN", Protocol: "PLAINTEXT"}
	sasl := server.Listener{Name: "SASL", Protocol: "SASL_PLAINTEXT"}
	for _, c := range []struct {
		user       string
		listeners  []server.Listener
		superUsers []string
		authorizer bool
		want       string // in the error
	}{
		{"ANONYMOUS", []server.Listener{plain}, nil, false, "authorizer.class.name=acl"},
		{"*", []server.Listener{plain}, []string{"User:admin"}, false, "authorizer.class.name=acl"},
		{"ANONYMOUS", []server.Listener{plain, sasl}, nil, false, "super.users=User:admin"},
		{"ANONYMOUS", []server.Listener{plain}, nil, true, "<nil>"},
		{"ANONYMOUS", []server.Listener{plain, sasl}, []string{"User:admin"}, false, "<nil>"},
		{"*", []server.Listener{sasl}, nil, false, "<nil>"},
		{"alice", []server.Listener{plain}, nil, false, "<nil>"},
	} {
		cfg := config.Default()
		cfg.DataDir = config.InMemory
		cfg.Listeners = c.listeners
		cfg.Access.SuperUsers = c.superUsers
		cfg.Access.Enabled = c.authorizer
		credentialsAt(t, t.TempDir(), fileWithACLs(denying(c.user)))(&cfg)
		if err := broker.CheckFiles(cfg, zap.NewNop()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}

	b, path := startWithCredentials(t, fileWithACLs())
	replaceFile(t, path, fileWithACLs(denying("ANONYMOUS")))
	if r := b.Reload(watch.TriggerSignal); r.Err == nil {
		t.Errorf("got %v for a reload, want a rejection", r)
	}
}

func TestStopLogsTheOverridesThatItDrops(t *testing.T) {
	t.Parallel()
	for model, want := range map[string]int{"user": 1, "kafka": 0} {
		core, logs := observer.New(zap.WarnLevel)
		b := brokertest.StartLogged(t, zap.New(core), func(c *broker.Config) { c.Quota.Model = model })
		admin := dial(t, b.Plain)
		admin.alter("alice", set(kafka.ProducerByteRate, 5))
		admin.alter("bob", set(kafka.ProducerByteRate, 5))
		b.Stop()
		expectEqual(t, "lines in the "+model+" model", logs.FilterField(zap.Int("overrides", 2)).Len(), want)
	}
}
