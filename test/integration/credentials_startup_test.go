package integration

import (
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

const mutationRateFile = `{"users":[{"username":"ANONYMOUS","authType":"tls","tlsCN":"a","quotas":{"controllerMutationRate":0.01}}]}`

// credentialsAt writes a credentials file and returns the option that selects it.
func credentialsAt(t *testing.T, dir, text string) func(*broker.Config) {
	t.Helper()
	path := filepath.Join(dir, "credentials.json")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(c *broker.Config) { c.CredentialsFile = path }
}

func TestMutationRateFromCredentials(t *testing.T) {
	t.Parallel()
	for model, enforced := range map[string]bool{"kafka": true, "user": false} {
		core, logs := observer.New(zap.WarnLevel)
		b := brokertest.StartLogged(t, zap.New(core), credentialsAt(t, t.TempDir(), mutationRateFile), func(c *broker.Config) { c.Quota.Model = model })
		p, sizes := dial(t, b.Plain), map[string]int32{"first": 5, "second": 1}
		p.createTopics(7, false, sizes, "first")
		if codes, _ := p.createTopics(7, false, sizes, "second"); (codes[0] == kafka.ThrottlingQuotaExceeded) != enforced {
			t.Errorf("%s model: got %v, want enforced: %t", model, codes, enforced)
		}
		if warned := logs.FilterMessageSnippet("controllerMutationRate is not enforced").Len() > 0; warned == enforced {
			t.Errorf("%s model: warned = %t, want %t", model, warned, !enforced)
		}
	}
}

func TestAllowEmptyStartsWithInvalidCredentials(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	core, logs := observer.New(zap.ErrorLevel)
	b := brokertest.StartLogged(t, zap.New(core), credentialsAt(t, dir, `{"users":[`), func(c *broker.Config) { c.CredentialsAllowEmpty = true })
	if got := scrape(t, b).sum("kaasd_credentials_last_reload_successful"); got != 0 || logs.FilterMessageSnippet("credentials not loaded").Len() != 1 {
		t.Errorf("got gauge %v and errors %v, want 0 and one error", got, logs.All())
	}
	credentialsAt(t, dir, mutationRateFile)
	if _, err := b.ReloadFiles(watch.TriggerSignal); err != nil || len(b.Credentials().Users) != 1 {
		t.Errorf("after the fix: got %d users and error %v, want 1 user", len(b.Credentials().Users), err)
	}
}
