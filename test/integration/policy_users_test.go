package integration

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
)

func TestPolicyWithUnknownUserIsReported(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	policy, credentials := filepath.Join(dir, "policy.yaml"), filepath.Join(dir, "credentials.json")
	replaceFile(t, credentials, fileQuota(""))
	replaceFile(t, policy, "version: 1\npools: [{name: p, users: [alice, biling, static, later-*, ANONYMOUS]}]")
	core, logs := observer.New(zap.WarnLevel)
	expect := func(when string, want ...string) {
		t.Helper()
		var got []string
		for _, line := range logs.FilterMessageSnippet("names users that do not exist").All() {
			got = append(got, line.ContextMap()["users"].(string))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", when, diff)
		}
		logs.TakeAll()
	}
	var cfg broker.Config
	b := brokertest.StartLogged(t, zap.New(core), allowEveryone, func(c *broker.Config) {
		c.Quota.PolicyFile, c.CredentialsFile = policy, credentials
		c.ScramUsers = map[string]string{"static": "static-secret"}
		cfg = *c
	})
	expect("at the start", `"biling" in pool "p"`)
	noErrors(t, broker.CheckFiles(cfg, zap.New(core)))
	expect("in a validation", `"biling" in pool "p"`)

	password := kadm.UpsertSCRAM{User: "by-api", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}
	_, err := kadm.NewClient(newClient(t, b.Plain)).AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{password})
	noErrors(t, err)
	replaceFile(t, policy, "version: 1\nexempt: {users: [by-api, bob, opps]}\nquotas: [{user: alcie, produce: 1MB}]")
	_, err = b.ReloadFiles(watch.TriggerSignal)
	noErrors(t, err)
	expect("after a reload", `"opps" in exempt, "alcie" in quotas`)

	reloadCredentials(t, b, credentials, fileQuota(`"requestPercentage":50`))
	expect("after a change of something else")
	reloadCredentials(t, b, credentials, `{"version":1,"users":[{"username":"alcie","authType":"plain","plainPassword":"secret"}]}`)
	expect("after a change of the users", `"bob" in exempt, "opps" in exempt`)
}
