package integration

import (
	"fmt"
	"path/filepath"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// fileQuota returns a credentials file with alice, who has the given quota fields, and
// bob.
func fileQuota(produce string) string {
	return `{"version":1,"users":[{"username":"alice","authType":"plain","plainPassword":"a-secret","quotas":{` + produce + `}},` +
		`{"username":"bob","authType":"plain","plainPassword":"b-secret"}]}`
}

// A reload that raises or removes a quota unmutes its connections.
func TestReloadReachesMutedConnections(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, then string }{
		{"raise", `"producerMaxByteRatePerBroker":100000000`},
		{"removal", ``},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, path := startWithCredentials(t, fileQuota(`"producerMaxByteRatePerBroker":100`))
			alice, bob := dialAs(t, b.SASL, "alice", "a-secret"), dialAs(t, b.SASL, "bob", "b-secret")
			alice.exceedQuota("t")
			if got := bob.mustProduce("t", batch(100_000)); got != 0 {
				t.Errorf("bob has no quota and was throttled for %v", got)
			}
			awaitMuted(t, b, "produce", 1)
			alice.send(0, &message.ApiVersionsRequest{})
			reloadCredentials(t, b, path, fileQuota(c.then))
			alice.read(&message.ApiVersionsResponse{})
		})
	}
}

// An override takes precedence over the file, across reloads, until its last key is
// removed.
func TestOverrideHidesTheFile(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, fileQuota(`"producerMaxByteRatePerBroker":100000000`))
	admin, alice := dial(t, b.Plain), dialAs(t, b.SASL, "alice", "a-secret")
	if got := alice.mustProduce("t", batch(100_000)); got != 0 {
		t.Fatalf("throttled for %v by the file", got)
	}
	admin.alter("alice", set(kafka.ProducerByteRate, 100))
	alice.exceedQuota("t")
	awaitMuted(t, b, "produce", 1)
	alice.send(0, &message.ApiVersionsRequest{})
	reloadCredentials(t, b, path, fileQuota(`"producerMaxByteRatePerBroker":200000000`))
	awaitMuted(t, b, "produce", 1)
	if got := admin.describe()["alice"][kafka.ProducerByteRate]; got != 100 {
		t.Errorf("quota = %v, want the override's 100", got)
	}
	admin.alter("alice", unset(kafka.ProducerByteRate))
	alice.read(&message.ApiVersionsResponse{})
	if got := admin.describe()["alice"][kafka.ProducerByteRate]; got != 200_000_000 {
		t.Errorf("quota after removing the override = %v, want the file's 200000000", got)
	}
}

// The reload log line counts active, changed and overridden base quotas.
func TestReloadLogsQuotaCounts(t *testing.T) {
	t.Parallel()
	bothModels(t, testReloadLogsQuotaCounts)
}

func testReloadLogsQuotaCounts(t *testing.T, model func(*broker.Config)) {
	core, lines := observer.New(zapcore.InfoLevel)
	file := func(alice, bob, carol int) string {
		user := func(name string, rate int) string {
			return fmt.Sprintf(`{"username":%q,"authType":"plain","plainPassword":"pw","quotas":{"producerMaxByteRatePerBroker":%d}}`, name, rate)
		}
		return `{"users":[` + user("alice", alice) + `,` + user("bob", bob) + `,` + user("carol", carol) + `]}`
	}
	path := filepath.Join(t.TempDir(), "credentials.json")
	replaceFile(t, path, file(1000, 2000, 3000))
	b := brokertest.StartLogged(t, zap.New(core), model, func(c *broker.Config) { c.CredentialsFile = path })
	dial(t, b.Plain).alter("alice", set(kafka.ProducerByteRate, 5))
	reloadCredentials(t, b, path, file(1001, 2001, 3000))
	all := lines.FilterMessage("credentials reloaded").All()
	if len(all) == 0 {
		t.Fatal("the reload was not logged")
	}
	fields := all[len(all)-1].ContextMap()
	for field, want := range map[string]int64{"quotas_in_force": 3, "quotas_applied": 2, "hidden_by_overrides": 1} {
		if fields[field] != want {
			t.Errorf("%s is %v, want %d", field, fields[field], want)
		}
	}
}

func TestUnusualUsernamesHaveSeparateBuckets(t *testing.T) {
	t.Parallel()
	names := []string{"CN=app1", "CN=app1,O=x", "a/b", "a%2Fb", "a b", "\u00fc", "CN=*.example"}
	file := `{"users":[`
	for i, name := range names {
		if i > 0 {
			file += ","
		}
		file += fmt.Sprintf(`{"username":%q,"authType":"plain","plainPassword":"pw"}`, name)
	}
	b, path := startWithCredentials(t, file+"]}")
	admin := dial(t, b.Plain)
	for _, name := range names {
		if got := dialAs(t, b.SASL, name, "pw").mustProduce("t", batch(100_000)); got != 0 {
			t.Errorf("%s: throttled for %v by a quota of another user", name, got)
		}
		admin.alter(name, set(kafka.ProducerByteRate, 100))
		dialAs(t, b.SASL, name, "pw").exceedQuota("t")
	}
	reloadCredentials(t, b, path, `{"users":[]}`)
	if got := admin.describe(); len(got) != len(names) {
		t.Errorf("after removing the users: got %d overrides, want %d", len(got), len(names))
	}
}
