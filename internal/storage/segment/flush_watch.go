package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"kaasd/internal/storage/vfs"
)

// ErrSync marks the error of a sync that may have lost writes.
var ErrSync = errors.New("a sync has failed")

// flushWatch sees every sync of a store. It is safe for concurrent use.
//
// A sync flushes the cache of the whole disk, but only its caller gets an error. The disk may then have lost
// unsynced blocks of any file, whose own sync would succeed. So after a failed flush, every sync fails.
type flushWatch struct {
	cause     atomic.Pointer[failure] // of the first failed flush; set with mu
	overtaken atomic.Bool             // a sync has succeeded while a failed flush had not returned
	failed    chan struct{}           // closed once cause is set

	mu        sync.Mutex
	running   map[chan struct{}]bool // each is closed when its sync has ended
	successes uint64
}

func newFlushWatch() *flushWatch {
	return &flushWatch{failed: make(chan struct{}), running: map[chan struct{}]bool{}}
}

// err returns the error of the failed flush, or nil.
func (w *flushWatch) err() error {
	if f := w.cause.Load(); f != nil {
		return f.err
	}
	return nil
}

// sync runs a call that flushes the disk.
func (w *flushWatch) sync(call func() error) error {
	if err := w.err(); err != nil {
		return err
	}
	done := make(chan struct{})
	defer close(done)
	w.mu.Lock()
	w.running[done] = true
	successes := w.successes
	w.mu.Unlock()

	err := call()

	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.running, done)
	if err == nil && w.err() == nil {
		w.successes++
	}
	if err == nil {
		return w.err()
	}
	pathErr, _ := errors.AsType[*fs.PathError](err)
	unopened := pathErr != nil && pathErr.Op == "open" // SyncDir opens its directory first
	if unopened || transient(err) || isNotExist(err) {
		return err
	}
	err = fmt.Errorf("%w: %w", ErrSync, err)
	if lacksSpace(err) { // that concerns only its own file
		return err
	}
	if w.successes != successes {
		w.overtaken.Store(true)
	}
	if w.cause.CompareAndSwap(nil, &failure{err}) {
		close(w.failed)
	}
	return err
}

// lacksSpace also recognizes the error of a sync, which is never vfs.ErrFull, because no retry would write its pages.
func lacksSpace(err error) bool {
	return errors.Is(err, vfs.ErrFull) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// confirm returns nil if the syncs that have succeeded so far can be relied on. It waits for the running ones, because
// one may have failed before those, and not have returned yet. The caller holds no lock of a Log.
func (w *flushWatch) confirm() error {
	w.mu.Lock()
	running := slices.Collect(maps.Keys(w.running))
	w.mu.Unlock()
	for _, done := range running {
		<-done
	}
	return w.err()
}

// reset lets syncs succeed again. Nothing else may use the store meanwhile, and no earlier write may await its sync.
func (w *flushWatch) reset() {
	w.cause.Store(nil)
	w.overtaken.Store(false)
	w.failed = make(chan struct{})
}

// watchedFS reports its syncs to a flushWatch. It is for small files and the WAL. Segments need the optional
// interfaces of their files, and call the flushWatch themselves.
type watchedFS struct {
	vfs.FS
	watch *flushWatch
}

func (w watchedFS) SyncDir(name string) error {
	return w.watch.sync(func() error { return w.FS.SyncDir(name) })
}

func (w watchedFS) OpenWrite(name string) (vfs.File, error) {
	f, err := w.FS.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	return watchedFile{f, w.watch}, nil
}

type watchedFile struct {
	vfs.File
	watch *flushWatch
}

func (f watchedFile) Sync() error { return f.watch.sync(f.File.Sync) }
