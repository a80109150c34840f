package wal

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"sync"

	"kaasd/internal/storage/vfs"
)

const (
	// MaxBytes is the largest size of a WAL. Each log is synced once for about that much, and a start
	// after a crash reads all of it.
	MaxBytes = 128 << 20

	maxFiles     = 16
	minFileBytes = 2 * MaxGroupBytes // unless that leaves fewer than two files

	// A group below smallGroupBytes that extends its file adds up to maxZerosAhead. For a larger one, the
	// zeros would cost the disk more than the metadata does.
	smallGroupBytes = 128 << 10
	maxZerosAhead   = 512 << 10

	// smallFilesBytes is what a replay may need beside the batches, for each log and for each new segment: a
	// directory or two indexes, a snapshot, and the rest of a block.
	smallFilesBytes = 4 * blockSize
)

// zeros is written in pieces, because the kernel makes a page as large as the write that fills it. Each
// later sync of a block would then have to look through that page.
var zeros [32 << 10]byte

// ErrFull reports that a group or the WAL has no space. Nothing was written.
var ErrFull = errors.New("the write-ahead log is full")

// Log is a log whose batches are copied.
type Log interface {
	// SyncedTo returns the offset below which its own files are durable, or math.MaxInt64 once it is
	// deleted. offline means that this will not change. It must not wait.
	SyncedTo() (offset int64, offline bool)
}

// Options configures a Writer.
type Options struct {
	FS       vfs.FS
	Dir      string // exists durably
	Epoch    int32  // the leader epoch of this run
	MaxBytes int64  // of all files together

	// Allocate is asked before the WAL gets another file, and refuses that with an error.
	Allocate func(bytes int64) error

	// Hold is told before each group how much disk space a replay would need. An error rejects the group.
	Hold func(bytes int64) error
}

// Writer writes the WAL of one run. It is safe for concurrent use, but calls of Commit must not
// overlap, and neither must calls of Release.
type Writer struct {
	o         Options
	maxFiles  int
	fileBytes int64 // a file takes no more groups from this position on

	// Only Commit uses these.
	sequence, previous uint64

	mu       sync.Mutex // never held during I/O
	all      []*file
	creating []*file // not yet in all
	busy     bool    // the file of the last group has many, and they are tiny
	used     []*file // those with groups that are not released, the oldest first
	free     []*file
	starved  bool        // the last commit has found no file
	copied   int64       // what a replay of the groups in used needs
	logs     map[Log]int // the number of files in used that need each log
}

// file belongs to Commit while writing is set, and to Release once it is closed and not written.
type file struct {
	vfs.File
	name   string
	salt   uint64
	pos    int64 // of the next group
	size   int64 // bytes that have been written once
	groups int64 // before pos

	// Guarded by Writer.mu.
	needs   map[Log]int64
	copied  int64  // its part of Writer.copied
	last    uint64 // the sequence number of its last group
	writing bool
	closed  bool // it takes no more groups
	gone    bool // see CheckFiles
}

// NewWriter returns a Writer without files. It creates them as they are needed.
func NewWriter(o Options) *Writer {
	files := min(max(o.MaxBytes/minFileBytes, 2), maxFiles)
	each := o.MaxBytes / files
	return &Writer{o: o, maxFiles: int(files), fileBytes: max(each-MaxGroupBytes, each/4), logs: map[Log]int{}}
}

// Commit makes a group durable. After an error, its logs must sync their own files.
func (w *Writer) Commit(g *Group) error {
	if err := w.o.Hold(w.replayBytes(g)); errors.Is(err, vfs.ErrFull) {
		return ErrFull
	} else if err != nil {
		return err
	}
	w.sequence++
	f := w.begin(g)
	for f == nil { // CheckFiles can take the new file away
		if err := w.grow(nil); err != nil {
			return err
		}
		f = w.begin(g)
	}
	ahead := int64(min(w.sequence*blockSize, maxZerosAhead)) // a broker that hardly writes needs few
	blocks := g.encode(groupHeader{f.salt, w.sequence, w.previous})
	err := f.append(blocks, min(f.pos+ahead, w.fileBytes))
	if err == nil {
		w.previous = w.sequence
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	f.writing = false
	isSmall := len(blocks) < smallGroupBytes
	f.groups++
	w.busy = f.pos >= busyBytes && f.pos <= f.groups*tinyGroupBytes
	// The next small group would extend this file, although a prepared one is free.
	isSpent := isSmall && f.pos+int64(len(blocks)) > f.size && slices.ContainsFunc(w.free, w.isWhole)
	f.closed = f.closed || err != nil || f.pos >= w.fileBytes || isSpent
	return err
}

// replayBytes estimates the space that a replay would need with a further group.
func (w *Writer) replayBytes(g *Group) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.copied + g.replayBytes() + int64(len(w.logs)+len(g.needs))*smallFilesBytes
}

// begin returns the file for a group, or nil if there is none.
func (w *Writer) begin(g *Group) *file {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.used); n == 0 || w.used[n-1].closed {
		w.starved = len(w.free) == 0
		if w.starved {
			return nil
		}
		largest := slices.MaxFunc(w.free, func(a, b *file) int { return cmp.Compare(a.size, b.size) })
		w.free = slices.DeleteFunc(w.free, func(f *file) bool { return f == largest })
		w.used = append(w.used, largest)
	}
	f := w.used[len(w.used)-1]
	f.writing = true
	f.last = w.sequence
	f.copied += g.replayBytes()
	w.copied += g.replayBytes()
	for _, n := range g.needs {
		if _, known := f.needs[n.log]; !known {
			w.logs[n.log]++
		}
		f.needs[n.log] = n.next
	}
	return f
}

// create durably gives f an empty file.
func (w *Writer) create(f *file) error {
	if err := w.restoreDir(); err != nil {
		return err
	}
	opened, err := w.o.FS.OpenWrite(f.name)
	if err != nil {
		return err
	}
	f.File, f.size = opened, blockSize
	err = f.reset(f.last)
	if err == nil {
		err = w.o.FS.SyncDir(w.o.Dir)
	}
	if err != nil {
		opened.Close()
	}
	return err
}

// reset durably invalidates the file's groups.
func (f *file) reset(released uint64) error {
	f.salt = rand.Uint64()
	f.pos, f.groups = blockSize, 0
	if _, err := f.WriteAt(fileHeader{f.salt, released}.encode(), 0); err != nil {
		return err
	}
	return f.Sync()
}

// append writes and syncs a group. It writes no zeros from limit on.
func (f *file) append(blocks []byte, limit int64) error {
	if _, err := f.WriteAt(blocks, f.pos); err != nil {
		return err
	}
	end := f.pos + int64(len(blocks))
	size := max(f.size, end)
	if end > f.size && len(blocks) < smallGroupBytes {
		var err error
		if size, err = f.writeZeros(size, limit); err != nil {
			return err
		}
	}
	if err := f.Sync(); err != nil {
		return err
	}
	f.pos, f.size = end, size
	return nil
}

// Fill returns the part of the WAL that awaits a release, from 0 to 1. It is 0 if a release would free nothing.
func (w *Writer) Fill() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.used) == 0 || !w.used[0].closed {
		return 0
	}
	if w.starved {
		return 1
	}
	return 1 - float64(w.maxFiles-len(w.all)+len(w.free))/float64(w.maxFiles)
}

// Seal makes the next group begin another file. It returns the logs that must sync their own files, and up
// to which offset, for a release of all that has been written so far.
func (w *Writer) Seal() map[Log]int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	needs := map[Log]int64{}
	for _, f := range w.used {
		f.closed = true
		maps.Copy(needs, f.needs)
	}
	return needs
}

// Release frees the oldest files, as far as their logs have synced them. It first calls prepare for each.
func (w *Writer) Release(prepare func() error) error {
	for {
		f, keep := w.releasable()
		if f == nil {
			return nil
		}
		var err error
		if !keep {
			if err := prepare(); err != nil {
				return err
			}
			err = w.recycle(f)
		}
		w.mu.Lock()
		w.used = slices.Delete(w.used, 0, 1)
		if !keep {
			w.forget(f)
		}
		if !keep && err == nil {
			f.closed = false
			w.free = append(w.free, f)
			w.starved = false
		}
		w.mu.Unlock()
		if err != nil {
			return fmt.Errorf("release a file of the write-ahead log: %w", err)
		}
	}
}

// forget empties a file whose groups are obsolete. The caller holds mu.
func (w *Writer) forget(f *file) {
	for log := range f.needs {
		w.logs[log]--
		if w.logs[log] == 0 {
			delete(w.logs, log)
		}
	}
	w.copied -= f.copied
	f.needs, f.copied = map[Log]int64{}, 0
}

// recycle invalidates a file's groups, or replaces a file that is gone.
func (w *Writer) recycle(f *file) error {
	if !f.gone {
		return f.reset(f.last)
	}
	f.Close()
	f.gone = false
	return w.create(f)
}

// restoreDir creates the directory if another program has removed it. A replay would take that for damage.
func (w *Writer) restoreDir() error {
	if vfs.Exists(w.o.FS, w.o.Dir) {
		return nil
	}
	return errors.Join(w.o.FS.MkdirAll(w.o.Dir), w.o.FS.SyncDir(path.Dir(w.o.Dir)))
}

// CheckFiles returns an error for each file that another program has removed, replaced or emptied. Such a
// file takes no more groups, and the next release creates it again. It must not overlap a Release.
func (w *Writer) CheckFiles() error {
	errs := w.restoreDir()
	w.mu.Lock()
	files := slices.Concat(w.used, w.free)
	w.mu.Unlock()
	for _, f := range files {
		err := f.CheckName(f.name)
		if size, sizeErr := f.Size(); err == nil && sizeErr == nil && size < blockSize {
			err = fmt.Errorf("%s has been emptied", f.name)
		}
		if err == nil {
			continue
		}
		errs = errors.Join(errs, err)
		w.mu.Lock()
		f.gone, f.closed = true, true
		if i := slices.Index(w.free, f); i >= 0 {
			w.free = slices.Delete(w.free, i, i+1)
			w.used = slices.Insert(w.used, 0, f) // it waits for no log
		}
		w.mu.Unlock()
	}
	return errs
}

// releasable returns the oldest file if it waits for no log. keep says that an offline log needs it.
func (w *Writer) releasable() (f *file, keep bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.used) == 0 || !w.used[0].closed || w.used[0].writing {
		return nil, false
	}
	for log, next := range w.used[0].needs {
		synced, offline := log.SyncedTo()
		if synced < next && !offline {
			return nil, false
		}
		keep = keep || synced < next
	}
	return w.used[0], keep
}

// Close closes the files, and leaves them in place. No other call may overlap or follow it.
func (w *Writer) Close() {
	for _, f := range w.all {
		f.Close()
	}
}
