package watch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// volume imitates a Kubernetes Secret volume.
type volume struct {
	t          *testing.T
	dir        string
	generation int
}

func (v *volume) file() string { return filepath.Join(v.dir, "c.json") }

func (v *volume) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// project swaps the volume's content.
func (v *volume) project(text string) {
	v.t.Helper()
	v.generation++
	before, _ := os.Readlink(filepath.Join(v.dir, "..data"))
	name := ".." + string(rune('a'+v.generation))
	v.must(os.Mkdir(filepath.Join(v.dir, name), 0o700))
	write(v.t, filepath.Join(v.dir, name, "c.json"), text)
	v.must(os.Symlink(name, filepath.Join(v.dir, "..data_tmp")))
	v.must(os.Rename(filepath.Join(v.dir, "..data_tmp"), filepath.Join(v.dir, "..data")))
	if before != "" {
		v.must(os.RemoveAll(filepath.Join(v.dir, before)))
	} else {
		v.must(os.Symlink("..data/c.json", v.file()))
	}
}

// await waits for an event after which the file contains want.
func await(t *testing.T, w *Watcher, path, want string) {
	t.Helper()
	deadline := time.After(10 * time.Second)
	for {
		select {
		case <-w.events:
			if got, _ := os.ReadFile(path); string(got) == want {
				return
			}
		case <-deadline:
			t.Fatalf("%q was never seen", want)
		}
	}
}

func start(t *testing.T, path string) *Watcher {
	t.Helper()
	armed := make(chan struct{}, 1)
	w := New(path, Options{Debounce: 5 * time.Millisecond, MaxDelay: time.Second, PollInterval: time.Hour, Watching: func(err error) {
		if err != nil {
			t.Errorf("no watch: %v", err)
		}
		armed <- struct{}{}
	}})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	<-armed
	return w
}

func TestEventsOfARealFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.json")
	v := &volume{t: t}
	write(t, path, "0")
	w := start(t, path)
	for _, c := range []struct {
		name   string
		change func(text string)
	}{
		{"in place", func(text string) { write(t, path, text) }},
		{"truncate, then write", func(text string) { v.must(os.Truncate(path, 0)); write(t, path, text) }},
		{"rename over", func(text string) { write(t, path+".tmp", text); v.must(os.Rename(path+".tmp", path)) }},
		{"remove, then write", func(text string) { v.must(os.Remove(path)); write(t, path, text) }},
		{"move away, then write", func(text string) { v.must(os.Rename(path, path+".bak")); write(t, path, text) }},
		{"link in its place", func(text string) {
			write(t, path+".real", text)
			v.must(os.Remove(path))
			v.must(os.Symlink(path+".real", path))
		}},
		{"behind the link", func(text string) { write(t, path+".real", text) }},
		{"directory replaced", func(text string) {
			dir := filepath.Dir(path)
			v.must(os.Rename(dir, dir+".old"))
			v.must(os.Mkdir(dir, 0o700))
			write(t, path, text)
		}},
	} {
		c.change(c.name)
		await(t, w, path, c.name)
	}
}

func TestEventsOfAKubernetesVolume(t *testing.T) {
	v := &volume{t: t, dir: t.TempDir()}
	v.project("0")
	w := start(t, v.file())
	for i := range 20 {
		text := string(rune('A' + i))
		v.project(text)
		await(t, w, v.file(), text)
	}
}

func TestFileCreatedLater(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	path := filepath.Join(dir, "c.json")
	w := start(t, path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, path, "here")
	await(t, w, path, "here")
}

func TestDirectorySymlinkSwap(t *testing.T) {
	root := t.TempDir()
	v := &volume{t: t}
	for _, name := range []string{"one", "two"} {
		v.must(os.Mkdir(filepath.Join(root, name), 0o700))
		write(t, filepath.Join(root, name, "c.json"), name)
	}
	link := filepath.Join(root, "current")
	v.must(os.Symlink("one", link))
	path := filepath.Join(link, "c.json")
	w := start(t, path)
	v.must(os.Symlink("two", link+".tmp"))
	v.must(os.Rename(link+".tmp", link))
	await(t, w, path, "two")
}

// Each change ends the watch, and can leave the directory with the inode number that it had.
func TestEditsAfterADirectoryHasReturned(t *testing.T) {
	for name, change := range map[string]func(dir string) error{
		"moved away and back":    func(dir string) error { return errors.Join(os.Rename(dir, dir+".old"), os.Rename(dir+".old", dir)) },
		"removed and made again": func(dir string) error { return errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) },
	} {
		t.Run(name, func(t *testing.T) {
			v := &volume{t: t, dir: t.TempDir()}
			write(t, v.file(), "0")
			w := start(t, v.file())
			v.must(change(v.dir))
			// The events of the change itself can report the first edits.
			for _, text := range []string{"1", "2", "3", "4"} {
				write(t, v.file(), text)
				await(t, w, v.file(), text)
			}
		})
	}
}
