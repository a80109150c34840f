package integration

import (
	"bytes"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

func TestStartupErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	for _, c := range []struct {
		name     string
		change   func(*broker.Config)
		wantText []string
		badFile  bool
	}{
		{"listener port in use", func(c *broker.Config) { c.Listeners[0].Address = taken.Addr().String() }, []string{"listeners", port, "in use"}, false},
		{"HTTP port in use", func(c *broker.Config) { c.HTTP.Listen = taken.Addr().String() }, []string{"http.listen", port, "in use"}, false},
		{"bad credentials", withCredentials(t, "{\n\"users\":[{\"username\":\"bob\",\"authType\":\"scram-sha-512\",\"scram\":{\"salt\":\"!\"}}]}"), []string{".json:2:", "bob", "scram.salt"}, true},
		{"credentials without users", withCredentials(t, "{}"), []string{"users"}, true},
		{"a scope that the model lacks", func(c *broker.Config) { c.Quota.Scope = "cluster" }, []string{"quota.scope", "quota.model=kafka"}, false},
		{"an unknown property", func(c *broker.Config) { c.Properties["num.partition"] = "1" }, []string{"num.partition"}, false},
		{"a bad value", func(c *broker.Config) { c.Properties["num.partitions"] = "many" }, []string{"num.partitions", "many"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := startError(t, c.change)
			var bad *broker.BadFile
			if err == nil || errors.As(err, &bad) != c.badFile {
				t.Fatalf("got %v", err)
			}
			for _, word := range c.wantText {
				if !strings.Contains(err.Error(), word) {
					t.Errorf("error %q does not contain %q", err, word)
				}
			}
		})
	}
}

// The broker starts with a missing or empty credentials file and loads it once it
// appears.
func TestStartWithoutCredentials(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "credentials.json")
	for _, empty := range []bool{false, true} {
		if empty {
			replaceFile(t, path, "")
		}
		b := brokertest.Start(t, func(c *broker.Config) { c.CredentialsFile = path })
		if code := dial(t, b.SASL).login("alice", "a-secret"); code != kafka.SASLAuthenticationFailed {
			t.Errorf("logged in without a file: %s", code)
		}
		replaceFile(t, path, credentials(t, alice))
		eventually(t, "the file is loaded", func() bool { return dial(t, b.SASL).login("alice", "a-secret") == kafka.NoError })
		b.Stop()
	}
}

// A power failure can leave any file empty. The broker then either starts with its
// topics intact or fails with an error that names the file.
func TestStartWithEmptyFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, withDataDir(dir))
	p := dial(t, b.Plain)
	id := p.newTopic("t")
	p.mustProduce("t", idempotentBatch(p.newProducer(), 0, 0))
	killed := copyRunning(t, dir)
	b.Stop()
	for how, dir := range map[string]string{"after a stop": dir, "after a kill": killed} {
		segment, err := os.Stat(filepath.Join(dir, "t-0", firstSegment))
		noErrors(t, err)
		wasBuffered := segment.Size() == 0
		for _, file := range filesOf(t, dir) {
			t.Run(how+" "+strings.ReplaceAll(file, "/", " "), func(t *testing.T) {
				copied := t.TempDir()
				if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
					t.Fatal(err)
				}
				if err := os.Truncate(filepath.Join(copied, file), 0); err != nil {
					t.Fatal(err)
				}
				b, err := brokertest.Try(t, zap.NewNop(), withDataDir(copied))
				if err != nil {
					if name, _, _ := strings.Cut(file, "/"); !strings.Contains(err.Error(), name) {
						t.Errorf("the error does not name %s: %v", name, err)
					}
					return
				}
				p := dial(t, b.Plain)
				if got := topicID(p, "t"); got != id {
					t.Errorf("topic ID changed from %s to %s", id, got)
				}
				want := int64(2)
				if wasBuffered && strings.HasSuffix(file, ".wal") { // it had the only copy
					want = 0
				}
				if got := endOffset(p, "t"); got != want && !strings.HasPrefix(file, "t-0/0") {
					t.Errorf("log end offset = %d, want %d", got, want)
				}
			})
		}
	}
}

func filesOf(t *testing.T, dir string) []string {
	t.Helper()
	var files []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, path)
		}
		return err
	})
	if err != nil || len(files) < 5 {
		t.Fatal(files, err)
	}
	return files
}

// A truncated or corrupt metadata log fails startup and leaves topic data untouched.
func TestCorruptMetadataFailsStartup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, withDataDir(dir))
	p := dial(t, b.Plain)
	for _, topic := range []string{"a", "b", "c"} {
		p.newTopic(topic)
		p.mustProduce(topic, batch(10))
	}
	b.Stop()
	log := filepath.Join(dir, "__kaasd_metadata-0", "00000000000000000000.log")
	whole, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for _, left := range []int{0, 1, len(whole) / 2, len(whole) - 1} {
		if err := os.WriteFile(log, whole[:left], 0o600); err != nil {
			t.Fatal(err)
		}
		var bad *broker.BadFile
		if _, err := brokertest.Try(t, zap.NewNop(), withDataDir(dir)); !errors.As(err, &bad) || !strings.Contains(err.Error(), "__kaasd_metadata-0") {
			t.Errorf("truncated to %d of %d bytes: got %v, want an error naming the metadata log", left, len(whole), err)
		}
	}
	damaged := bytes.Clone(whole)
	damaged[80] ^= 0xff // in the first batch; valid batches follow
	for _, clean := range []bool{true, false} {
		if err := os.WriteFile(log, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if !clean {
			_ = os.Remove(filepath.Join(dir, "clean"))
		}
		var bad *broker.BadFile
		if _, err := brokertest.Try(t, zap.NewNop(), withDataDir(dir)); !errors.As(err, &bad) || !strings.Contains(err.Error(), "__kaasd_metadata-0") {
			t.Errorf("corrupt first batch, clean shutdown %v: got %v, want an error naming the metadata log", clean, err)
		}
	}
	if err := os.WriteFile(log, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	p = dial(t, brokertest.Start(t, withDataDir(dir)).Plain)
	for _, topic := range []string{"a", "b", "c"} {
		if got := endOffset(p, topic); got != 1 {
			t.Errorf("log end offset of %s = %d, want 1", topic, got)
		}
	}
}
