// Package spool caches WAL blocks on the local disk.
//
// The blocks of all logs share a few large files, so a log needs no file of its own
// and a WAL object is one sequential write. Files are never synced or overwritten, and
// are evicted oldest first. A block that is not cached is downloaded from its object.
package spool

import (
	"bufio"
	"context"
	"errors"
	"io"
	"path"
	"strconv"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"kaasd/internal/limit"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
)

const (
	fileCount  = 64 // files that fill the capacity
	bufferSize = 64 << 10
)

var (
	errClosed = errors.New("the WAL cache is closed")

	writers = limit.FreeList[bufio.Writer]{New: func() *bufio.Writer { return bufio.NewWriterSize(nil, 2*bufferSize) }}
	buffers limit.FreeList[[bufferSize]byte]
)

// Options configures a Spool.
type Options struct {
	Bucket   object.Bucket
	FS       vfs.FS
	Dir      string // created when needed
	Capacity int64  // bytes

	// LoadFailed receives the error of each failed download.
	LoadFailed func(error)
}

// Spool is a cache of blocks. It is safe for concurrent use.
type Spool struct {
	o         Options
	ctx       context.Context // ends with Close
	cancel    context.CancelFunc
	loaders   sync.WaitGroup
	loadSlots *semaphore.Weighted

	mu      sync.Mutex
	files   []*file // oldest first
	size    int64   // of files
	created int     // names the next file
}

// file stays open until it is evicted and its last reader is done.
type file struct {
	vfs.File
	name    string
	size    int64 // reserved bytes; guarded by Spool.mu
	refs    atomic.Int32
	evicted atomic.Bool
}

// acquire adds a reference unless the file is evicted.
func (f *file) acquire() bool {
	for !f.evicted.Load() {
		if n := f.refs.Load(); n > 0 && f.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (f *file) release() {
	if f.refs.Add(-1) == 0 {
		_ = f.Close() // the content is no longer needed
	}
}

// place is a position in a file.
type place struct {
	file     *file
	position int64
}

// Block is a block of a WAL object, cached or not. Set the exported fields before use.
type Block struct {
	Incarnation string
	Object      int64
	Extent      wal.Extent

	place atomic.Pointer[place]
	load  *load // running or failed; guarded by Spool.mu
}

// Cached reports whether the block is on the local disk.
func (b *Block) Cached() bool {
	p := b.place.Load()
	return p != nil && !p.file.evicted.Load()
}

// Invalidate discards the local copy.
func (b *Block) Invalidate() { b.place.Store(nil) }

// New returns an empty Spool.
func New(o Options) *Spool {
	s := &Spool{o: o, loadSlots: semaphore.NewWeighted(maxLoads)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close stops the downloads and evicts everything. Records stay readable.
func (s *Spool) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.loaders.Wait()
	s.shrink(0, 0)
}

// Size returns the bytes in use.
func (s *Spool) Size() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size
}

// EvictHalf frees at least half of the bytes in use.
func (s *Spool) EvictHalf() { s.shrink(s.Size()/2, 0) }

// Put caches consecutive blocks, whose content is the concatenation of parts.
func (s *Spool) Put(blocks []*Block, parts [][]byte) error {
	var size int64
	for _, b := range blocks {
		size += b.Extent.Size
	}
	out := &regionWriter{spool: s, size: size}
	defer out.close()
	w := writers.Get()
	defer writers.Put(w)
	w.Reset(out)
	for _, p := range parts {
		_, _ = w.Write(p) // Flush returns the error
	}
	if err := w.Flush(); err != nil {
		return err
	}
	at := out.start
	for _, b := range blocks {
		b.place.Store(new(at))
		at.position += b.Extent.Size
	}
	return nil
}

// regionWriter fills a region of a file. It reserves the region on the first write, so
// that failing downloads evict nothing.
type regionWriter struct {
	spool         *Spool
	size, written int64
	start         place
}

var _ io.Writer = (*regionWriter)(nil)

func (w *regionWriter) Write(p []byte) (n int, err error) {
	s := w.spool
	if w.start.file == nil {
		w.start, err = s.reserve(w.size)
		s.shrink(s.o.Capacity, 1)
	}
	if err == nil {
		n, err = w.start.file.WriteAt(p, w.start.position+w.written)
		w.written += int64(n)
	}
	if errors.Is(err, vfs.ErrFull) { // the disk is smaller than the capacity
		s.shrink(s.Size()/4*3, 0)
	}
	return n, err
}

func (w *regionWriter) close() {
	if w.start.file != nil {
		w.start.file.release()
	}
}

// reserve returns the start of size unused bytes, with a reference to their file.
func (s *Spool) reserve(size int64) (place, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return place{}, errClosed
	}
	if n := len(s.files); n == 0 || s.files[n-1].size >= s.o.Capacity/fileCount {
		if err := s.createFile(); err != nil {
			return place{}, err
		}
	}
	f := s.files[len(s.files)-1]
	f.refs.Add(1)
	f.size, s.size = f.size+size, s.size+size
	return place{f, f.size - size}, nil
}

// createFile adds an empty file. The caller holds mu.
func (s *Spool) createFile() (err error) {
	if err := s.o.FS.MkdirAll(s.o.Dir); err != nil {
		return err
	}
	s.created++
	f := &file{name: path.Join(s.o.Dir, strconv.Itoa(s.created))}
	if f.File, err = s.o.FS.OpenWrite(f.name); err != nil {
		return err
	}
	f.refs.Store(1)
	s.files = append(s.files, f)
	return nil
}

// shrink evicts the oldest files until size bytes or keep files are left.
func (s *Spool) shrink(size int64, keep int) {
	var evicted []*file
	s.mu.Lock()
	for s.size > size && len(s.files) > keep {
		f := s.files[0]
		s.files, s.size, evicted = s.files[1:], s.size-f.size, append(evicted, f)
	}
	s.mu.Unlock()
	for _, f := range evicted {
		f.evicted.Store(true)
		_ = s.o.FS.Remove(f.name) // the next startup removes what is left
		f.release()
	}
}
