package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/storage/control"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSnapshotHasTheFilesOfItsCut(t *testing.T) {
	dir := t.TempDir()
	f := NewFS(dir)
	must(t, os.MkdirAll(filepath.Join(dir, control.SnapshotDir), 0o700))
	write := func(name, text string, pos int64) {
		must(t, f.MkdirAll(filepath.Dir(filepath.Join(dir, name))))
		file, err := f.OpenWrite(filepath.Join(dir, name))
		must(t, err)
		defer file.Close()
		_, err = file.WriteAt([]byte(text), pos)
		must(t, err)
	}
	want := map[string]string{"a-0/appended": "1", "a-0/removed": "2", "a-0/replaced": "3", "a-0/producer-times": "4", "b-0/recreated": "5"}
	want["a-0/moved"] = "6"
	write("a-0.1-delete/earlier", "awaits its removal", 0)
	for name, text := range want {
		write(name, text, 0)
	}
	s := &snapshot{dir: dir, preserved: map[string]func(){}, frozen: map[string]int64{}}
	f.cut(s)
	write("a-0/appended", "later", 1)
	write("a-0/created", "later", 0)
	empty, err := f.OpenWrite(dir + "/a-0/empty")
	must(t, err)
	must(t, empty.Close())
	must(t, f.Remove(dir+"/a-0/removed"))
	must(t, f.Rename(dir+"/a-0/moved", dir+"/a-0.1-delete/moved"))
	must(t, vfs.WriteFile(f, dir+"/a-0/replaced", []byte("later")))
	must(t, f.Rename(dir+"/b-0", dir+"/b-0.1-delete"))
	write("b-0/recreated", "later", 0)
	must(t, s.walk(t.Context()))

	got := map[string]string{}
	for _, e := range s.entries {
		data, err := os.ReadFile(filepath.Join(dir, e.Source))
		must(t, err)
		got[e.Name] = string(data[:e.Size])
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	write("a-0/producer-times", "x", 0)
	if s.failure() == nil {
		t.Error("the snapshot is valid after an overwrite")
	}
}

func TestBackupIsIncompleteUntilItsFilesAreSynced(t *testing.T) {
	dir, dest := stoppedDir(t), t.TempDir()
	var atSync []byte
	_, err := Run(t.Context(), Options{DataDir: dir, Destination: dest, Progress: func(Progress) {}, fsync: func(path string) (err error) {
		if filepath.Base(path) == "salt.key" {
			atSync, err = os.ReadFile(dest + "/meta.properties")
		}
		return err
	}})
	must(t, err)
	if string(atSync) != segment.IncompleteBackup {
		t.Errorf("got meta.properties %q during the sync, want the mark", atSync)
	}
}

func TestMarkAndCompletionAreSynced(t *testing.T) {
	parent := t.TempDir()
	dest := parent + "/new"
	var mu sync.Mutex
	var got []string
	record := func(path string) error {
		mu.Lock()
		defer mu.Unlock()
		mark, err := os.ReadFile(dest + "/meta.properties")
		switch {
		case !vfs.Exists(vfs.OS(), dest+"/salt.key"):
			got = append(got, "before the copy: "+path)
		case string(mark) != segment.IncompleteBackup:
			got = append(got, "complete: "+path)
		}
		return err
	}
	_, err := Run(t.Context(), Options{DataDir: stoppedDir(t), Destination: dest, Progress: func(Progress) {}, fsync: record})
	must(t, err)
	want := []string{"before the copy: " + dest + "/meta.properties", "before the copy: " + dest, "complete: " + dest, "complete: " + parent}
	if !slices.Equal(got, want) {
		t.Errorf("got the syncs %q, want %q", got, want)
	}
}

func TestCutWaitsForEarlierChangesButDelaysNoLaterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := NewFS("data")
		earlier, done := f.begin(), make(chan bool, 1)
		go func() {
			f.cut(&snapshot{})
			done <- true
		}()
		synctest.Wait()
		later := f.begin()
		if len(done) > 0 || later.snapshot == nil {
			t.Error("want a waiting cut, and a later change that sees its snapshot")
		}
		earlier.changes.Done()
		<-done
	})
}

const properties = "version=1\ncluster.id=c\nnode.id=1\n"

func stoppedDir(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/meta.properties", []byte(properties), 0o600))
	must(t, os.WriteFile(dir+"/salt.key", []byte("key"), 0o600))
	return dir
}

func TestFailedBackupLeavesNothing(t *testing.T) {
	for want, fault := range map[string]func(*Options){
		"is full": func(o *Options) {
			o.fsync = func(path string) error {
				if filepath.Base(path) == "salt.key" {
					return syscall.ENOSPC
				}
				return nil
			}
		},
		"input/output error": func(o *Options) { // after the backup has got its own record
			o.fsync = func(path string) error {
				if filepath.Base(path) == ".backup.full" {
					return syscall.EIO
				}
				return nil
			}
		},
		"a broker has started": func(o *Options) {
			o.Progress = func(Progress) {
				must(t, os.WriteFile(o.DataDir+"/meta.properties", []byte(properties+"leader.epoch=1\n"), 0o600))
			}
		},
	} {
		o := Options{DataDir: stoppedDir(t), Destination: t.TempDir() + "/new", Progress: func(Progress) {}}
		fault(&o)
		if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if vfs.Exists(vfs.OS(), o.Destination) {
			t.Errorf("%s: the destination still exists", want)
		}
		wantTimes(t, o.DataDir, nil)
	}
}
