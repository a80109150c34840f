package vfs

import (
	"errors"
	"fmt"
	"math"
	"path"
	"strings"
	"sync"
	"syscall"
	"time"
)

// ErrCut is returned by calls at and after the crash point.
var ErrCut = errors.New("simulated file system crash")

// Crash is an in-memory file system for crash tests. It records mutating calls, can fail
// or crash at any of them, and tracks which data is durable.
type Crash struct {
	mem   *memory
	dir   string // recorded paths are relative to this
	boots int    // power cuts so far

	mu    sync.Mutex
	calls []string
	at    int // 1-based number of the call that crashes; 0 for none
	keep  int // bytes that a crashing write still stores
	cut   bool
	fault func(call string) error
	free  int64

	capacity int64         // see Fill; 0 for no limit
	flush    *FailedFlush  // see FailFlush
	hang     chan struct{} // see Hang
}

// NewCrash returns a file system that contains the empty directory dir.
func NewCrash(dir string) *Crash {
	mem := newMemory()
	mem.track = true
	c := &Crash{mem: mem, dir: strings.Trim(path.Clean(dir), "/"), free: 1 << 40}
	mem.MkdirAll(dir)
	mem.root.markDurable()
	return c
}

// CutAt sets the crash point to the mutating call with the given 1-based number. If that
// is a write, its first keep bytes are stored.
func (c *Crash) CutAt(call, keep int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at, c.keep = call, keep
}

// Fail installs a hook that runs before each mutating call, which it receives in the
// format of Calls. If the hook returns an error, the call fails without effect. As on Linux, what
// a failed sync should have written stays readable, but no later sync writes it.
func (c *Crash) Fail(fault func(call string) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
}

// Hang makes all mutating calls wait until resume is called.
func (c *Crash) Hang() (resume func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hang := make(chan struct{})
	c.hang = hang
	return sync.OnceFunc(func() { close(hang) })
}

// Cut makes this moment the crash point.
func (c *Crash) Cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut = true
}

// BootID stands in for the function of that name. Only a power cut changes it.
func (c *Crash) BootID() string { return fmt.Sprint("boot-", c.boots) }

// SetFree sets the result of Free and Total.
func (c *Crash) SetFree(bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.free = bytes
}

// Calls returns the mutating calls so far, such as "sync orders-0/x.log".
func (c *Crash) Calls() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]string(nil), c.calls...)
}

// mutate records a call. If the call must fail, it returns the error and the number of
// bytes to write anyway.
func (c *Crash) mutate(format string, args ...any) (keep int, err error) {
	for i, a := range args {
		if s, ok := a.(string); ok {
			args[i] = c.relative(s)
		}
	}
	call := fmt.Sprintf(format, args...)
	c.mu.Lock()
	if hang := c.hang; hang != nil {
		c.mu.Unlock()
		<-hang
		c.mu.Lock()
	}
	defer c.mu.Unlock()
	if c.cut {
		return 0, ErrCut
	}
	if c.fault != nil {
		if err := c.fault(call); err != nil {
			return 0, err
		}
	}
	c.calls = append(c.calls, call)
	if c.at == len(c.calls) {
		c.cut = true
		return c.keep, ErrCut
	}
	return 0, nil
}

func (c *Crash) alive() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cut {
		return ErrCut
	}
	return nil
}

func (c *Crash) relative(name string) string {
	name = strings.Trim(path.Clean(name), "/")
	if name == c.dir {
		return "."
	}
	return strings.TrimPrefix(name, c.dir+"/")
}

// Open implements FS.
func (c *Crash) Open(name string) (File, error) {
	if err := c.alive(); err != nil {
		return nil, err
	}
	f, err := c.mem.Open(name)
	if err != nil {
		return nil, err
	}
	return &crashFile{c: c, name: name, File: f}, nil
}

// OpenWrite implements FS.
func (c *Crash) OpenWrite(name string) (File, error) {
	if err := c.alive(); err != nil {
		return nil, err
	}
	if !Exists(c.mem, name) {
		if _, err := c.mutate("create %s", name); err != nil {
			return nil, err
		}
	}
	f, err := c.mem.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	return &crashFile{c: c, name: name, File: f}, nil
}

// ReadDir implements FS.
func (c *Crash) ReadDir(name string) ([]string, error) {
	if err := c.alive(); err != nil {
		return nil, err
	}
	return c.mem.ReadDir(name)
}

// Stat implements FS.
func (c *Crash) Stat(name string) (int64, error) {
	if err := c.alive(); err != nil {
		return 0, err
	}
	return c.mem.Stat(name)
}

// ModTime implements FS.
func (c *Crash) ModTime(name string) (time.Time, error) {
	if err := c.alive(); err != nil {
		return time.Time{}, err
	}
	return c.mem.ModTime(name)
}

// Shared implements FS.
func (c *Crash) Shared(name string) (bool, error) {
	if err := c.alive(); err != nil {
		return false, err
	}
	return c.mem.Shared(name)
}

// Rename implements FS.
func (c *Crash) Rename(from, to string) error {
	if _, err := c.mutate("rename %s %s", from, to); err != nil {
		return err
	}
	return c.mem.Rename(from, to)
}

// Remove implements FS.
func (c *Crash) Remove(name string) error {
	if _, err := c.mutate("remove %s", name); err != nil {
		return err
	}
	return c.mem.Remove(name)
}

// MkdirAll implements FS.
func (c *Crash) MkdirAll(name string) error {
	if Exists(c.mem, name) {
		return c.alive()
	}
	if _, err := c.mutate("mkdir %s", name); err != nil {
		return err
	}
	if err := c.checkSpace(name, BlockSize); err != nil {
		return err
	}
	return c.mem.MkdirAll(name)
}

// SyncDir implements FS.
func (c *Crash) SyncDir(name string) error {
	if _, err := c.mutate("syncdir %s", name); err != nil {
		return err
	}
	if err := c.flushDisk(name); err != nil {
		return err
	}
	return c.mem.SyncDir(name)
}

// Lock implements FS. It is not recorded, because locks do not survive a crash.
func (c *Crash) Lock(name string) (Lock, error) {
	if err := c.alive(); err != nil {
		return nil, err
	}
	return c.mem.Lock(name)
}

// Locked implements FS.
func (c *Crash) Locked(name string) error {
	if err := c.alive(); err != nil {
		return err
	}
	return c.mem.Locked(name)
}

// Free implements FS.
func (c *Crash) Free(string) (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.capacity > 0 {
		return max(c.capacity-c.used(), 0), nil
	}
	return c.free, nil
}

// Total implements FS.
func (c *Crash) Total(string) (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.free, nil
}

type crashFile struct {
	c    *Crash
	name string
	File
}

func (f *crashFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.c.alive(); err != nil {
		return 0, err
	}
	// The page cache reads whole folios.
	if f.hasUnreadable(off/folioSize*folioSize, roundUp(off+int64(len(p)), folioSize)) {
		return 0, pathError("read", f.name, syscall.EIO)
	}
	return f.File.ReadAt(p, off)
}

func (f *crashFile) WriteAt(p []byte, off int64) (int, error) {
	keep, err := f.c.mutate("write %s %d+%d", f.name, off, len(p))
	if err != nil {
		keep = min(keep, len(p))
		if keep > 0 {
			f.File.WriteAt(p[:keep], off)
		}
		return keep, err
	}
	if err := f.checkGrowth(off + int64(len(p))); err != nil {
		return 0, err
	}
	if err := f.overwrite(off, off+int64(len(p))); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f *crashFile) Truncate(size int64) error {
	if _, err := f.c.mutate("truncate %s %d", f.name, size); err != nil {
		return err
	}
	if err := f.overwrite(size, math.MaxInt64); err != nil {
		return err
	}
	return f.File.Truncate(size)
}

func (f *crashFile) Sync() error {
	_, err := f.c.mutate("sync %s", f.name)
	if err == nil {
		err = f.c.flushDisk(f.name)
	}
	if err != nil {
		f.failWriteback(err)
		return err
	}
	return f.File.Sync()
}
