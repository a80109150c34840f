package credstore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func addTLS(name string) func(*Document) error {
	return func(d *Document) error { return d.Add(name, Change{TLSCN: name}) }
}

// No edit is lost, even when edits reach the file through different links.
func TestConcurrentEdits(t *testing.T) {
	real := file(t)
	link := file(t)
	if err := os.Symlink(real, link); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "dir")
	if err := os.Symlink(filepath.Dir(real), dir); err != nil {
		t.Fatal(err)
	}
	write(t, real, names("gone"))
	paths := []string{real, link, filepath.Join(dir, filepath.Base(real))}
	const edits = 60
	synctest.Test(t, func(t *testing.T) { // a slow disk does not advance the fake clock
		var all sync.WaitGroup
		for i := range edits {
			all.Go(func() {
				if err := Edit(paths[i%len(paths)], true, addTLS(fmt.Sprint("u", i))); err != nil {
					t.Error(err)
				}
			})
		}
		all.Go(func() {
			if err := Edit(link, false, func(d *Document) error { return d.Remove("gone") }); err != nil {
				t.Error(err)
			}
		})
		all.Wait()
	})
	s, _, err := Parse([]byte(read(t, real)))
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Users) != edits || s.Users["gone"] != nil {
		t.Errorf("%d users, gone is %v", len(s.Users), s.Users["gone"])
	}
}

func TestEditWaitsForLock(t *testing.T) {
	for name, c := range map[string]struct {
		held time.Duration
		want string
	}{
		"a while":  {lockWait - time.Second, ""},
		"too long": {lockWait + time.Second, " is locked by another process; gave up after 5s (find the holder with lslocks, or try again)"},
	} {
		t.Run(name, func(t *testing.T) {
			path := file(t)
			write(t, path, names("a"))
			synctest.Test(t, func(t *testing.T) {
				release, err := lockDir(filepath.Dir(path))
				if err != nil {
					t.Fatal(err)
				}
				var holder sync.WaitGroup
				holder.Go(func() {
					time.Sleep(c.held)
					release()
				})
				defer holder.Wait()
				err = Edit(path, false, addTLS("b"))
				if c.want == "" && err != nil || c.want != "" && (err == nil || err.Error() != "directory "+filepath.Dir(path)+c.want) {
					t.Errorf("got %v", err)
				}
			})
			if got := strings.Contains(read(t, path), `"b"`); got != (c.want == "") {
				t.Errorf("written: %v", got)
			}
		})
	}
}

// Some file systems do not support flock.
func TestNoLocks(t *testing.T) {
	f, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	f.Close() // flock now fails with EBADF
	if err := waitForLock(f); err != nil {
		t.Error(err)
	}
}

func TestEditFailsIfLinkChanges(t *testing.T) {
	old, next, link := file(t), file(t), file(t)
	write(t, old, names("a"))
	write(t, next, names("a"))
	if err := os.Symlink(old, link); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		release, err := lockDir(filepath.Dir(old))
		if err != nil {
			t.Fatal(err)
		}
		var relinker sync.WaitGroup
		relinker.Go(func() {
			time.Sleep(time.Second)
			os.Remove(link)
			os.Symlink(next, link)
			release()
		})
		defer relinker.Wait()
		if err := Edit(link, false, addTLS("b")); err == nil || !strings.Contains(err.Error(), "modified by another process") {
			t.Errorf("got %v", err)
		}
	})
	if read(t, old) != names("a") || read(t, next) != names("a") {
		t.Error("written")
	}
}
