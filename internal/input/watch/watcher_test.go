package watch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/google/go-cmp/cmp"
)

type fakeNotifier struct {
	dirs   []string
	sent   chan fsnotify.Event
	lost   chan error
	closed bool
}

func (f *fakeNotifier) Add(dir string) error          { f.dirs = append(f.dirs, dir); return nil }
func (f *fakeNotifier) Close() error                  { f.closed = true; return nil }
func (f *fakeNotifier) events() <-chan fsnotify.Event { return f.sent }
func (f *fakeNotifier) errors() <-chan error          { return f.lost }

// fixture is a Watcher on a real directory with fake events, for use with synctest.
type fixture struct {
	t           *testing.T
	w           *Watcher
	fakes       []*fakeNotifier
	unavailable atomic.Bool // opening a notifier fails
	reported    []bool
	dir         string
	file        string
	stop        func()
}

func newFixture(t *testing.T, dir string) *fixture {
	s := &fixture{t: t, dir: dir, file: filepath.Join(dir, "c.json")}
	write(t, s.file, "1")
	o := DefaultOptions()
	o.Watching = func(err error) { s.reported = append(s.reported, err == nil) }
	s.w = New(s.file, o)
	s.w.open = func() (notifier, error) {
		if s.unavailable.Load() {
			return nil, errors.New("too many open files")
		}
		f := &fakeNotifier{sent: make(chan fsnotify.Event), lost: make(chan error)}
		s.fakes = append(s.fakes, f)
		return f, nil
	}
	return s
}

func (s *fixture) run() {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.w.Run(ctx) }()
	s.stop = func() { cancel(); <-done }
	synctest.Wait()
}

func (s *fixture) event(name string) {
	s.fakes[len(s.fakes)-1].sent <- fsnotify.Event{Name: name, Op: fsnotify.Write}
	synctest.Wait()
}

// advance sleeps for d and returns the trigger of the pending event, or "".
func (s *fixture) advance(d time.Duration) Trigger {
	<-time.After(d)
	synctest.Wait()
	select {
	case e := <-s.w.events:
		return e.Trigger
	default:
		return ""
	}
}

func (s *fixture) expect(what string, got, want Trigger) {
	s.t.Helper()
	if got != want {
		s.t.Errorf("%s: got event %q, want %q", what, got, want)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func withFixture(t *testing.T, f func(s *fixture)) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) { f(newFixture(t, dir)) })
}

func TestBurstOfEventsIsOneEvent(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		for range 4 {
			s.event(s.file)
			s.expect("within the burst", s.advance(100*time.Millisecond), "")
		}
		s.expect("after 199 ms", s.advance(99*time.Millisecond), "")
		s.expect("after 200 ms", s.advance(time.Millisecond), TriggerWatch)
		s.expect("and no more", s.advance(5*time.Second), "")
	})
}

// Without the cap, continuous writes would delay the removal of a user indefinitely.
func TestDebounceIsCapped(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		for range 10 {
			for range 4 {
				s.event(s.file)
				s.expect("within half a second", s.advance(100*time.Millisecond), "")
			}
			s.event(s.file)
			s.expect("after half a second", s.advance(100*time.Millisecond), TriggerWatch)
		}
		s.expect("and no more", s.advance(5*time.Second), "")
	})
}

func TestOtherNamesDoNotMatter(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		s.event(filepath.Join(s.dir, "other.json"))
		s.event(filepath.Join(s.dir, ".c.json.swp"))
		s.expect("other names", s.advance(time.Second), "")
		s.event(s.dir)
		s.expect("the directory itself", s.advance(time.Second), TriggerWatch)
	})
}

func TestLostEventsAreABurst(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		s.fakes[0].lost <- fsnotify.ErrEventOverflow
		s.expect("overflow", s.advance(time.Second), TriggerWatch)
	})
}

// The lost events may have told of a removed directory, and an unmount ends a watch without any.
func TestWatchesAreRenewed(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		n := s.fakes[0]
		expectWatched := func(when string) {
			if !slices.Equal(n.dirs, []string{s.dir}) {
				t.Errorf("%s: got the new watches %v, want %s", when, n.dirs, s.dir)
			}
		}
		n.dirs = nil
		n.lost <- fsnotify.ErrEventOverflow
		s.advance(time.Second)
		expectWatched("after lost events")
		n.dirs = nil
		s.event(filepath.Join(s.dir, "other.json")) // orders the line above before the poll
		s.advance(10 * time.Second)
		expectWatched("after a poll")
	})
}

// A copy with fixed times, as from an archive, can have the inode number, size and modification time of the old file.
func TestPollDetectsAFileThatLooksTheSame(t *testing.T) {
	path := filepath.Join(t.TempDir(), "c.json")
	deploy := func(text string) resolution {
		write(t, path, text)
		if err := os.Chtimes(path, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		return resolve(path)
	}
	old := deploy("1")
	// A file system's clock can be as coarse as a second.
	for deadline := time.Now().Add(5 * time.Second); !deploy("2").changed(old); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the new file counts as unchanged")
		}
	}
}

func TestPollDetectsChanges(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		for _, c := range []struct {
			name   string
			change func()
		}{
			{"size", func() { write(s.t, s.file, "123") }},
			{"inode", func() { write(s.t, s.file+"2", "456"); os.Rename(s.file+"2", s.file) }},
			{"time", func() { os.Chtimes(s.file, time.Unix(1, 0), time.Unix(1, 0)) }},
			{"removal", func() { os.Remove(s.file) }},
			{"return", func() { write(s.t, s.file, "back") }},
		} {
			c.change()
			s.expect(c.name, s.advance(10*time.Second), TriggerPoll)
			s.expect("nothing after "+c.name, s.advance(20*time.Second), "")
		}
	})
}

func TestChangeBeforeRunIsAnEvent(t *testing.T) {
	withFixture(t, func(s *fixture) {
		write(t, s.file, "changed")
		s.run()
		defer s.stop()
		s.expect("at once", s.advance(0), TriggerPoll)
	})
}

func TestPendingEventsAreCoalesced(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		for range 3 {
			s.event(s.file)
			<-time.After(time.Second)
		}
		s.expect("first", s.advance(0), TriggerWatch)
		s.expect("second", s.advance(0), "")
	})
}

func TestPollingWithoutInotify(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.unavailable.Store(true)
		s.run()
		defer s.stop()
		write(t, s.file, "123")
		s.expect("poll", s.advance(10*time.Second), TriggerPoll)
		s.expect("nothing new", s.advance(30*time.Second), "")
		if diff := cmp.Diff([]bool{false}, s.reported); diff != "" {
			t.Errorf("reported more than once: %s", diff)
		}
		s.unavailable.Store(false)
		s.expect("nothing new", s.advance(10*time.Second), "")
		if diff := cmp.Diff([]bool{false, true}, s.reported); diff != "" {
			t.Errorf("a new watch was not tried: %s", diff)
		}
		s.event(s.file)
		s.expect("event", s.advance(time.Second), TriggerWatch)
	})
}

// vanishing is a notifier whose directories must exist.
type vanishing struct{ notifier }

func (v vanishing) Add(dir string) error {
	if _, err := os.Stat(dir); err != nil {
		return err
	}
	return v.notifier.Add(dir)
}

// Kubernetes swaps the link ..data, and deletes its old target, between the resolution and the watch.
func TestDirectoryThatVanishesBeforeItIsWatched(t *testing.T) {
	for swaps, watching := range []bool{true, true, true, false} {
		withFixture(t, func(s *fixture) {
			version := 0
			swap := func() {
				old := filepath.Join(s.dir, strconv.Itoa(version))
				version++
				dir := filepath.Join(s.dir, strconv.Itoa(version))
				link := filepath.Join(s.dir, "..data")
				err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(dir+"/c.json", make([]byte, version), 0o600),
					os.Symlink(dir, link+"_tmp"), os.Rename(link+"_tmp", link), os.RemoveAll(old))
				if err != nil {
					t.Error(err)
				}
			}
			swap()
			open := s.w.open
			s.w = New(filepath.Join(s.dir, "..data", "c.json"), s.w.options)
			s.w.open = func() (notifier, error) {
				if version <= swaps {
					swap()
				}
				n, err := open()
				return vanishing{n}, err
			}
			s.run()
			defer s.stop()
			if !slices.Equal(s.reported, []bool{watching}) {
				t.Errorf("%d swaps: got the reports %v, want only %t", swaps, s.reported, watching)
			}
			if swaps > 0 {
				s.expect("the new version", s.advance(0), TriggerPoll)
			}
		})
	}
}

func TestDeadNotifierIsReplaced(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		defer s.stop()
		close(s.fakes[0].sent)
		s.expect("poll", s.advance(10*time.Second), "")
		if len(s.fakes) != 2 || !s.fakes[0].closed {
			t.Errorf("%d notifiers, first closed: %v", len(s.fakes), s.fakes[0].closed)
		}
	})
}

func TestReplacedDirectoryIsWatched(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.dir = filepath.Join(s.dir, "sub")
		s.file = filepath.Join(s.dir, "c.json")
		os.Mkdir(s.dir, 0o700)
		write(t, s.file, "1")
		s.w.path = s.file
		s.w.last = resolve(s.file)
		s.run()
		defer s.stop()
		os.Rename(s.dir, s.dir+".old")
		os.Mkdir(s.dir, 0o700)
		write(t, s.file, "2")
		s.expect("poll", s.advance(10*time.Second), TriggerPoll)
		if len(s.fakes) != 2 {
			t.Errorf("%d notifiers, want a second one", len(s.fakes))
		}
		os.RemoveAll(s.dir)
		s.expect("poll", s.advance(10*time.Second), TriggerPoll)
		last := s.fakes[len(s.fakes)-1]
		if !slices.Equal(last.dirs, []string{filepath.Dir(s.dir)}) {
			t.Errorf("watched %v, want the parent directory", last.dirs)
		}
	})
}

func TestRunClosesNotifier(t *testing.T) {
	withFixture(t, func(s *fixture) {
		s.run()
		s.stop()
		if !s.fakes[0].closed {
			t.Error("the notifier is open")
		}
	})
}
