package watch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// The tests in test/e2e/docker use real mounts.
func TestReplacedMountFailsReloads(t *testing.T) {
	defer func(path string) { mountTable = path }(mountTable)
	for _, c := range []struct {
		name, before, after string
		fails               bool
	}{
		{"untouched", "/host/ca", "/host/ca", false},
		{"directory moved", "/host/ca", "/moved/ca", false},
		{"replaced", "/host/ca", "/host/ca//deleted", true},
		{"kept as a backup", "/host/ca", "/host/ca~", true},
		{"replaced before the start", "/host/ca//deleted", "/host/ca//deleted", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			mountTable = dir + "/mountinfo"
			mount := func(source string) {
				write(t, mountTable, "1 0 8:1 /d "+dir+" rw\n2 1 8:1 "+source+" "+dir+`/our\040ca rw`+"\n")
			}
			mount(c.before)
			write(t, dir+"/our ca", "ca")
			write(t, dir+"/cert", "old")
			var cert []byte
			load := func(a Attempt) (changed bool, detail string, err error) {
				if _, err := a.Read(dir+"/our ca", 100); err != nil {
					return false, "", err
				}
				cert, err = a.Read(dir+"/cert", 100)
				return true, "", err
			}
			core, logs := observer.New(zap.WarnLevel)
			source := Source{Name: "test", Metrics: NewMetrics(nil, "test", "test"), Load: load}
			r, err := NewReloader(source, Options{PollInterval: time.Second, PollOnly: true}, zap.New(core))
			if err != nil || logs.FilterMessageSnippet("mounted alone").Len() != 1 {
				t.Fatalf("%s: got %v and %v, want a start with one warning", c.name, err, logs.All())
			}
			mount(c.after)
			go r.Run(t.Context())
			time.Sleep(time.Minute)
			synctest.Wait()
			r.Locked(func(s Status) {
				if strings.Contains(s.Error, "our ca is mounted alone") != c.fails || (logs.Len() == 2) != c.fails {
					t.Errorf("%s: got error %q and %v, want one failure: %t", c.name, s.Error, logs.All(), c.fails)
				}
			})
			write(t, dir+"/cert", "renewed")
			if got := r.Reload(TriggerSignal); (got.Outcome == Failed) != c.fails || string(cert) != "renewed" {
				t.Errorf("%s: got %q with %q, want the other file renewed, and failure: %t", c.name, got, cert, c.fails)
			}
		})
	}
}

func TestReplacedMountOfLoginsEndsRun(t *testing.T) {
	defer func(path string) { mountTable = path }(mountTable)
	for after, want := range map[string]error{
		"/host/users":          nil,
		"/moved/users":         nil,
		"/host/users//deleted": ErrReplacedMount,
		"/host/users~":         ErrReplacedMount,
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			path := dir + "/users"
			mountTable = dir + "/mountinfo"
			write(t, mountTable, "2 1 8:1 /host/users "+path+" rw\n")
			write(t, path, "old")
			var users []byte
			load := func(a Attempt) (changed bool, detail string, err error) {
				users, err = a.Read(path, 100)
				return true, "", err
			}
			core, logs := observer.New(zap.WarnLevel)
			source := Source{Name: "test", File: path, Metrics: NewMetrics(nil, "test", "test"), HoldsLogins: true, Load: load}
			r, err := NewReloader(source, Options{PollInterval: time.Second, PollOnly: true}, zap.New(core))
			if err != nil || logs.Len() > 0 {
				t.Fatalf("got %v and %v, want a start without a warning", err, logs.All())
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			done := make(chan error)
			go func() { done <- r.Run(ctx) }()
			write(t, path, "edited in place")
			time.Sleep(5500 * time.Millisecond)
			write(t, mountTable, "2 1 8:1 "+after+" "+path+" rw\n")
			if err := <-done; !errors.Is(err, want) || string(users) != "edited in place" {
				t.Errorf("%s: got %v with %q, want %v after the edit", after, err, users, want)
			}
		})
	}
}

func TestReplacedDirectory(t *testing.T) {
	defer func(path string) { mountTable = path }(mountTable)
	for _, c := range []struct {
		file, after string
		isReplaced  bool
	}{
		{"users", "/host/conf", false},
		{"users", "/host/old", true},
		{"users", "/host/conf//deleted", true},
		{"..data/users", "/host/old", true},
		{"not-yet", "/host/old", true},
	} {
		for _, holdsLogins := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				dir, err := filepath.EvalSymlinks(t.TempDir())
				if err != nil {
					t.Fatal(err)
				}
				// This is how a kubelet updates a volume.
				project := func(version string) {
					err := errors.Join(os.Mkdir(dir+"/"+version, 0o700), os.WriteFile(dir+"/"+version+"/users", []byte(version), 0o600),
						os.Symlink(version, dir+"/..tmp"), os.Rename(dir+"/..tmp", dir+"/..data"))
					if err != nil {
						t.Fatal(err)
					}
				}
				project("..1")
				if err := os.Symlink("..data/users", dir+"/users"); err != nil {
					t.Fatal(err)
				}
				mountTable = t.TempDir() + "/mountinfo"
				write(t, mountTable, "2 1 8:1 /host/conf "+dir+" rw\n")
				path := dir + "/" + c.file
				var users []byte
				load := func(a Attempt) (changed bool, detail string, err error) {
					users, _ = a.Read(path, 100)
					return true, "", nil
				}
				core, logs := observer.New(zap.WarnLevel)
				source := Source{Name: "test", File: path, Metrics: NewMetrics(nil, "test", "test"), HoldsLogins: holdsLogins, Load: load}
				r, err := NewReloader(source, Options{PollInterval: time.Second, PollOnly: true}, zap.New(core))
				if err != nil || logs.Len() > 0 {
					t.Fatalf("%+v: got %v and %v, want a start without a warning", c, err, logs.All())
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				done := make(chan error)
				go func() { done <- r.Run(ctx) }()
				project("..2")
				if err := os.RemoveAll(dir + "/..1"); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5500 * time.Millisecond)
				write(t, mountTable, "2 1 8:1 "+c.after+" "+dir+" rw\n")
				if err := <-done; errors.Is(err, ErrReplacedMount) != (c.isReplaced && holdsLogins) {
					t.Errorf("%+v: got %v from Run, with logins: %t", c, err, holdsLogins)
				}
				if err := r.Reload(TriggerSignal).Err; errors.Is(err, ErrReplacedMount) != c.isReplaced {
					t.Errorf("%+v: got %v from a reload", c, err)
				}
				if c.file != "not-yet" && string(users) != "..2" {
					t.Errorf("%+v: got %q, want the version that the kubelet has swapped in", c, users)
				}
			})
		}
	}
}

func FuzzFindMount(f *testing.F) {
	f.Add("1 0 8:1 /hidden /a rw\nshort", "/a")
	f.Add("", "/a b\\\n")
	f.Fuzz(func(t *testing.T, earlier, path string) {
		table := earlier + "\n2 1 8:1 /source " + mountEscaper.Replace(path) + " rw\n"
		if got := findMount(table, path); got != "/source" {
			t.Errorf("got %q, want /source", got)
		}
	})
}
