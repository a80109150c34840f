package segment

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"kaasd/internal/storage/vfs"
)

// maxSyncAttempts bounds how often the failures of other syncs make one begin again.
const maxSyncAttempts = 3

var errFlushFailed = errors.New("a flush of the disk has failed meanwhile, and may have lost these writes")

// flushWatch sees every sync of a store, and counts those that fail. It is safe for concurrent use.
//
// A sync flushes the cache of the whole disk, but only its caller gets an error. The disk may then have lost
// unsynced blocks of any file, whose own sync succeeds later.
type flushWatch struct {
	failures atomic.Uint64
	failed   chan error // has the cause of a failure that the store has not dealt with

	mu      sync.Mutex
	running map[*flushCall]bool
}

// flushCall is one sync of a file or directory.
type flushCall struct {
	done   chan struct{}
	failed bool // set before done is closed
}

func newFlushWatch() *flushWatch {
	return &flushWatch{failed: make(chan error, 1), running: map[*flushCall]bool{}}
}

// sync runs a call that flushes the disk.
func (w *flushWatch) sync(flush func() error) error {
	call := &flushCall{done: make(chan struct{})}
	defer close(call.done)
	w.mu.Lock()
	w.running[call] = true
	w.mu.Unlock()
	err := flush()
	call.failed = isFailedFlush(err)
	if call.failed {
		w.failures.Add(1)
		select {
		case w.failed <- err:
		default:
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.running, call)
	return err
}

// isFailedFlush excludes the errors of a sync that concern only its own file.
func isFailedFlush(err error) bool {
	full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
	pathErr, _ := errors.AsType[*fs.PathError](err)
	unopened := pathErr != nil && pathErr.Op == "open" // SyncDir opens its directory first
	return err != nil && !full && !unopened && !transient(err) && !isNotExist(err)
}

// overlap is the syncs that were running when another succeeded. One of them may have failed before that, and
// not have returned yet.
type overlap []*flushCall

func (w *flushWatch) overlap() overlap {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.running))
}

// wait reports whether all have succeeded, once they have ended.
func (o overlap) wait() bool {
	for _, call := range o {
		<-call.done
	}
	return o.succeeded()
}

// succeeded is false while one is running.
func (o overlap) succeeded() bool {
	for _, call := range o {
		select {
		case <-call.done:
			if call.failed {
				return false
			}
		default:
			return false
		}
	}
	return true
}

// repeat calls write, which must write and sync something, until no sync has failed meanwhile. The result
// holds only if the returned syncs succeed too.
func (w *flushWatch) repeat(write func() error) (overlap, error) {
	for range maxSyncAttempts {
		before := w.failures.Load()
		if err := write(); err != nil && !errors.Is(err, errFlushFailed) {
			return nil, err
		}
		running := w.overlap() // first, so that a sync that is not in it has counted its failure
		if w.failures.Load() == before {
			return running, nil
		}
	}
	return nil, errFlushFailed
}

// confirm is repeat that also waits for the overlapping syncs.
func (w *flushWatch) confirm(write func() error) error {
	for range maxSyncAttempts {
		running, err := w.repeat(write)
		if err != nil || running.wait() {
			return err
		}
	}
	return errFlushFailed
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
	return &watchedFile{File: f, watch: w.watch}, nil
}

// watchedFile fails its sync with errFlushFailed if another has failed since its first unsynced write. It does not
// wait for running syncs. Its writes and syncs must not overlap.
type watchedFile struct {
	vfs.File
	watch    *flushWatch
	written  bool
	failures uint64 // before the first unsynced write
}

func (f *watchedFile) WriteAt(p []byte, pos int64) (int, error) {
	if !f.written {
		f.written = true
		f.failures = f.watch.failures.Load()
	}
	return f.File.WriteAt(p, pos)
}

func (f *watchedFile) Sync() error {
	err := f.watch.sync(f.File.Sync)
	if err == nil && f.written && f.watch.failures.Load() != f.failures {
		err = errFlushFailed
	}
	f.written = false
	return err
}
