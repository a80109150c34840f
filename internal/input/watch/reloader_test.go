package watch

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

// The source is an index file that names a second file, as a web config does.
func TestReloaderWatchesTheFilesItReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		index, first, second := filepath.Join(dir, "index"), filepath.Join(dir, "first"), filepath.Join(dir, "second")
		write(t, index, first)
		write(t, first, "1")
		active, loads := "", 0
		load := func(a Attempt) (bool, string, error) {
			loads++
			data, err := a.Read(index, 4096)
			if err == nil {
				data, err = a.Read(string(data), 4096)
			}
			if err == nil {
				active = string(data)
			}
			return true, "", err
		}
		r, err := NewReloader(Source{Name: "test", Metrics: NewMetrics(nil, "test", "test"), Load: load}, Options{PollInterval: time.Second, PollOnly: true}, zap.NewNop())
		if err != nil {
			t.Fatal(err)
		}
		expect := func(step, want string, wantLoads int, failed bool) {
			t.Helper()
			time.Sleep(time.Minute)
			synctest.Wait()
			r.Locked(func(s Status) {
				if active != want || loads != wantLoads || (s.Error != "") != failed {
					t.Fatalf("%s: got %q after %d loads, error %q; want %q after %d", step, active, loads, s.Error, want, wantLoads)
				}
			})
		}
		write(t, first, "22")
		go r.Run(t.Context())
		expect("changed before Run", "22", 2, false)
		write(t, index, second)
		expect("names a missing file", "22", 3, true)
		write(t, second, "333")
		expect("the missing file appears", "333", 4, false)
		write(t, first, "4444")
		expect("an unused file changes", "333", 4, false)
	})
}

func TestKeyGivenAsPathIsNotQuoted(t *testing.T) {
	if _, err := Read("/etc/-----BEGIN PRIVATE KEY----- hunter2", 1); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v, want an error without the key", err)
	}
}
