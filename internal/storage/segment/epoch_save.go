package segment

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/limit/turns"
	"kaasd/internal/storage/vfs"
)

// maxEpochWrites bounds the leader epoch files that are open at once.
const maxEpochWrites = 128

// epochWrite replaces the leader epoch file of one log.
type epochWrite struct {
	log  *Log
	file vfs.File // nil while closed
	err  error    // of the first step that failed
}

// saveEpochs replaces the leader epoch files that are out of date, and returns the errors of
// those that still are. Any error that is not transient takes its log offline. Calls must
// not overlap, and the caller holds no log lock.
//
// After a restart that is the file of every log with a new batch, so they share their flushes.
func (s *Store) saveEpochs(logs []*Log) map[*Log]error {
	unsaved := s.saveEpochsInChunks(logs, min(max(s.o.MaxOpenSegments/4, 1), maxEpochWrites))
	for l, err := range unsaved {
		if errors.Is(err, vfs.ErrDescriptors) { // the other files of its chunk may have taken the last ones
			unsaved[l] = s.saveEpochsInChunks([]*Log{l}, 1)[l]
		}
	}
	return unsaved
}

func (s *Store) saveEpochsInChunks(logs []*Log, size int) map[*Log]error {
	var writes []*epochWrite
	for _, l := range logs {
		if l.takeEpochsDirty() {
			writes = append(writes, &epochWrite{log: l})
		}
	}
	unsaved := map[*Log]error{}
	for chunk := range slices.Chunk(writes, size) {
		eachEpochWrite(chunk, (*epochWrite).create)
		s.syncEpochWrites(chunk, (*epochWrite).syncFile)
		eachEpochWrite(chunk, (*epochWrite).rename)
		s.syncEpochWrites(chunk, (*epochWrite).syncDir)
		for _, w := range chunk {
			if err := w.finish(); err != nil {
				unsaved[w.log] = fmt.Errorf("write %s: %w", w.name(), err)
			}
		}
	}
	return unsaved
}

// takeEpochsDirty reports whether the leader epoch file is out of date, and clears the flag.
func (l *Log) takeEpochsDirty() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil || !l.epochsDirty {
		return false
	}
	l.epochsDirty = false
	return true
}

// eachEpochWrite takes a step for the writes that have not failed.
func eachEpochWrite(writes []*epochWrite, step func(*epochWrite) error) {
	var g errgroup.Group
	g.SetLimit(flushConcurrency)
	for _, w := range writes {
		if w.err == nil {
			g.Go(func() error { w.err = step(w); return nil })
		}
	}
	_ = g.Wait() // each write has its own error
}

// syncEpochWrites syncs the files that the journal covers, and calls alone for the others.
func (s *Store) syncEpochWrites(writes []*epochWrite, alone func(*epochWrite) error) {
	var shared, rest []*epochWrite
	var files []vfs.File
	for _, w := range writes {
		if w.err == nil && s.journal != nil && s.journal.Covers(w.file) {
			shared = append(shared, w)
			files = append(files, w.file)
		} else {
			rest = append(rest, w)
		}
	}
	if len(shared) > 0 {
		s.awaitSyncSlot(func() turns.Tenant { return turns.Own("checkpoint") })
		errs := s.journal.Write(files)
		err := s.journal.Commit(files)
		s.syncs.Release()
		for i, w := range shared {
			w.err = cmp.Or(errs[i], err)
		}
	}
	eachEpochWrite(rest, func(w *epochWrite) error {
		s.awaitSyncSlot(w.log.syncTenant)
		defer s.syncs.Release()
		return alone(w)
	})
}

func (w *epochWrite) name() string { return path.Join(w.log.dir(), epochFile) }

// inDir runs a change of the log's directory, unless that may belong to a new topic by now.
func (w *epochWrite) inDir(change func(fsys vfs.FS) error) error {
	l := w.log
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.deleted {
		return l.errDeleted()
	}
	return change(l.store.o.FS)
}

func (w *epochWrite) create() error {
	err := w.inDir(func(fsys vfs.FS) (err error) {
		w.file, err = fsys.OpenWrite(w.name() + vfs.TempSuffix)
		return err
	})
	if err != nil {
		return err
	}
	if err := w.file.Truncate(0); err != nil {
		return err
	}
	_, err = w.file.WriteAt(encodeEpochs(*w.log.epochs.Load()), 0)
	return err
}

func (w *epochWrite) syncFile() error { return w.file.Sync() }

func (w *epochWrite) rename() error {
	return w.inDir(func(fsys vfs.FS) error { return fsys.Rename(w.name()+vfs.TempSuffix, w.name()) })
}

func (w *epochWrite) syncDir() error {
	w.close() // the directory needs a descriptor
	return w.log.store.o.FS.SyncDir(w.log.dir())
}

func (w *epochWrite) close() {
	if w.file != nil {
		w.file.Close()
		w.file = nil
	}
}

// finish closes the file. After a failure it leaves the write to the next checkpoint.
func (w *epochWrite) finish() error {
	w.close()
	if w.err == nil {
		return nil
	}
	l := w.log
	_ = w.inDir(func(fsys vfs.FS) error { return fsys.Remove(w.name() + vfs.TempSuffix) }) // it may not exist
	l.mu.Lock()
	defer l.mu.Unlock()
	l.epochsDirty = true
	f := l.failed.Load()
	intact := f == nil || f.err == errStopped
	if intact && !transient(w.err) {
		_ = l.failPermanently("sync", w.err)
	}
	return w.err
}
