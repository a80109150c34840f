package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

var (
	alice = account{"alice", "a-secret", kafka.ScramUnknown}
	bob   = account{"bob", "b-secret", kafka.ScramUnknown}
	carol = account{"carol", "c-secret", kafka.ScramSHA512}
)

// Removing a user closes that user's idle, fetching and muted connections, and no
// others.
func TestRemovingUserClosesConnections(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, alice, bob))
	admin := dial(t, b.Plain)
	admin.alter("alice", set(kafka.ProducerByteRate, 100))
	unaffected := dialAs(t, b.SASL, "bob", "b-secret")
	idle, fetching, muted := dialAs(t, b.SASL, "alice", "a-secret"), dialAs(t, b.SASL, "alice", "a-secret"), dialAs(t, b.SASL, "alice", "a-secret")
	fetch := fetchRequest("t", 0)
	fetch.MaxWaitMs, fetch.MinBytes = 600_000, 50<<20
	fetching.send(12, fetch)
	muted.exceedQuota("t")
	awaitMuted(t, b, "produce", 1)
	reloadCredentials(t, b, path, credentials(t, bob))
	for _, p := range []*rawClient{idle, muted} {
		p.expectClosed()
	}
	// The waiting fetch may get a response before its connection closes.
	eventually(t, "alice has no connections", func() bool {
		return scrape(t, b).sum("kaasd_connections", "listener", "SASL_PLAINTEXT") == 1
	})
	unaffected.mustProduce("t", batch(10))
	if code := dial(t, b.SASL).login("alice", "a-secret"); code != kafka.SASLAuthenticationFailed {
		t.Errorf("login after removal: got %s, want SASL_AUTHENTICATION_FAILED", code)
	}
	awaitMuted(t, b, "produce", 0)
}

// Changing authType closes connections. Changing SCRAM keys does not, because operators
// regenerate salts for unchanged passwords.
func TestNewKeysKeepSessions(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, carol))
	p := dial(t, b.SASL)
	if all, _ := authenticate(p, carol.saslMechanism(), func() {}); all[len(all)-1].ErrorCode != kafka.NoError {
		t.Fatal("carol cannot log in")
	}
	changed := account{"carol", "another", kafka.ScramSHA512}
	reloadCredentials(t, b, path, credentials(t, changed))
	p.mustProduce("t", batch(10))
	for user, want := range map[account]kafka.Code{carol: kafka.SASLAuthenticationFailed, changed: kafka.NoError} {
		if all, _ := authenticate(dial(t, b.SASL), user.saslMechanism(), func() {}); all[len(all)-1].ErrorCode != want {
			t.Errorf("with password %s: %s", user.password, all[len(all)-1].ErrorCode)
		}
	}
	reloadCredentials(t, b, path, credentials(t, account{"carol", "another", kafka.ScramSHA256}))
	p.expectClosed()
}

// A SCRAM exchange finishes with the keys it started with.
func TestPendingLoginKeepsOldKeys(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, carol))
	p := dial(t, b.SASL)
	all, _ := authenticate(p, carol.saslMechanism(), func() { reloadCredentials(t, b, path, credentials(t, carol, bob)) })
	if got := all[len(all)-1].ErrorCode; got != kafka.NoError {
		t.Errorf("got %s", got)
	}
	p.mustProduce("t", batch(10))
}

// An invalid, empty or missing file leaves the previous credentials active. Restoring
// the file resets the reload gauge.
func TestFailedReloadKeepsCredentials(t *testing.T) {
	t.Parallel()
	good := fileQuota(`"producerMaxByteRatePerBroker":1234`)
	b, path := startWithCredentials(t, good)
	session, admin := dialAs(t, b.SASL, "alice", "a-secret"), dial(t, b.Plain)
	gauge := func() float64 { return scrape(t, b).sum("kaasd_credentials_last_reload_successful") }
	if got := gauge(); got != 1 {
		t.Fatalf("reload gauge at startup = %v, want 1", got)
	}
	remove := func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	for name, corrupt := range map[string]func(){
		"truncated":       func() { replaceFile(t, path, good[:40]) },
		"empty":           func() { replaceFile(t, path, "") },
		"no users":        func() { replaceFile(t, path, "{}") },
		"vanished":        remove,
		"not JSON at all": func() { replaceFile(t, path, "users: []") },
	} {
		t.Run(name, func(t *testing.T) {
			corrupt()
			if r := b.Reload(watch.TriggerSignal); r.Err == nil {
				t.Error("the reload reports no error")
			}
			if got := gauge(); got != 0 {
				t.Errorf("reload gauge = %v, want 0", got)
			}
			session.versions()
			dialAs(t, b.SASL, "bob", "b-secret")
			if got := admin.describe()["alice"][kafka.ProducerByteRate]; got != 1234 {
				t.Errorf("quota of alice = %v, want 1234", got)
			}
			if status, _ := httpGet(t, b, "/readyz"); status != 200 {
				t.Errorf("/readyz is %d", status)
			}
			reloadCredentials(t, b, path, good)
			if got := gauge(); got != 1 {
				t.Errorf("reload gauge after restoring the file = %v, want 1", got)
			}
		})
	}
}

// Kubernetes updates a mounted Secret by swapping a symlink. Every swap triggers a
// reload.
func TestMountedSecretIsReloaded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	swap := func(version, content string) {
		t.Helper()
		steps := []error{
			os.Mkdir(filepath.Join(dir, version), 0o755),
			os.WriteFile(filepath.Join(dir, version, "credentials.json"), []byte(content), 0o600),
			os.Symlink(version, filepath.Join(dir, "..data_tmp")),
			os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")),
		}
		for _, err := range steps {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	swap("..1", credentials(t, alice))
	path := filepath.Join(dir, "credentials.json")
	if err := os.Symlink(filepath.Join("..data", "credentials.json"), path); err != nil {
		t.Fatal(err)
	}
	b := brokertest.Start(t, func(c *broker.Config) { c.CredentialsFile = path })
	unaffected := dialAs(t, b.SASL, "alice", "a-secret")
	for i, version := range []string{"..2", "..3", "..4"} {
		next := account{"user" + version, "pw", kafka.ScramUnknown}
		swap(version, credentials(t, alice, next))
		eventually(t, "the new user logs in", func() bool { return dial(t, b.SASL).login(next.name, next.password) == kafka.NoError })
		unaffected.versions()
		if i == 0 {
			if err := os.RemoveAll(filepath.Join(dir, "..1")); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestUserRemovalFailsPendingLogin(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, carol))
	p := dial(t, b.SASL)
	all, _ := authenticate(p, carol.saslMechanism(), func() { reloadCredentials(t, b, path, credentials(t, bob)) })
	if got := all[len(all)-1].ErrorCode; got != kafka.SASLAuthenticationFailed {
		t.Errorf("got %s", got)
	}
	p.expectClosed()
}

// An unchanged user can always log in while the file is rewritten, and the final content
// becomes active.
func TestLoginsDuringRepeatedReloads(t *testing.T) {
	t.Parallel()
	good := credentials(t, alice)
	b, path := startWithCredentials(t, good)
	write := func(path, content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Error(err)
		}
	}
	var versions []string
	for i := range 50 {
		versions = append(versions, credentials(t, alice, account{fmt.Sprintf("user-%d", i), "pw", kafka.ScramUnknown}))
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range versions {
			write(path, "")
			b.Reload(watch.TriggerSignal)
			write(path, good[:i+1])
			b.Reload(watch.TriggerSignal)
			write(path, good)
			write(path+".next", versions[i])
			if err := os.Rename(path+".next", path); err != nil {
				t.Error(err)
			}
		}
	}()
	for running := true; running; {
		select {
		case <-done:
			running = false
		default:
		}
		if code := dial(t, b.SASL).login("alice", "a-secret"); code != kafka.NoError {
			t.Fatalf("alice cannot log in: %s", code)
		}
	}
	eventually(t, "the final content is active", func() bool { return dial(t, b.SASL).login("user-49", "pw") == kafka.NoError })
}

// Each SCRAM exchange has a credentials reload between its two steps.
func TestScramLoginSurvivesReload(t *testing.T) {
	t.Parallel()
	b, path := startWithCredentials(t, credentials(t, carol))
	for i := range repetitions(3, 50) {
		next := credentials(t, carol, account{fmt.Sprint("user-", i), "pw", kafka.ScramUnknown})
		p := dial(t, b.SASL)
		all, _ := authenticate(p, carol.saslMechanism(), func() { reloadCredentials(t, b, path, next) })
		if got := all[len(all)-1].ErrorCode; got != kafka.NoError {
			t.Fatalf("login %d: %s", i, got)
		}
		p.versions()
	}
}
