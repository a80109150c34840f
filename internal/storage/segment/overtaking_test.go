package segment

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"kaasd/internal/storage/vfs"
)

// taggedValue starts the value of a record with its serial number, so that a syncLedger finds it in a write.
func taggedValue(serial int, rest string) string { return fmt.Sprintf("<#%d#>%s", serial, rest) }

// syncLedger is the file system of a badDisk. It notes which records a sync has covered while a failed flush had not
// returned. It tells the store nothing.
//
// The error has returned once the store has it, which is an instant after the call. So the ledger asks the store. If that
// never learns of the error, settle ends the excuses.
type syncLedger struct {
	*vfs.Crash
	store atomic.Pointer[Store] // nil during a start
	delay time.Duration         // of the error, while the store runs

	mu        orderedMutex     // virtual time goes on while a call hangs with it
	failure   *vfs.FailedFlush // the next one, or nil
	unseen    bool             // a flush has failed, and its error may not have returned
	returned  bool             // the failed call has left the file system
	failed    bool
	overtaken bool             // a sync has succeeded meanwhile
	written   map[string][]int // the records in each file
	covered   map[int]bool     // true if the record's first sync has overtaken the failure
}

func newSyncLedger(c *vfs.Crash) *syncLedger {
	return &syncLedger{Crash: c, mu: make(orderedMutex, 1), written: map[string][]int{}, covered: map[int]bool{}}
}

// failFlush makes a later sync fail.
func (l *syncLedger) failFlush(f vfs.FailedFlush) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure = &f
}

// settle must be called while all goroutines of the store are blocked.
func (l *syncLedger) settle() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unseen = l.unseen && !l.returned
}

func (l *syncLedger) excuses(serial int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.covered[serial]
}

func (l *syncLedger) state() (failed, overtaken bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed, l.overtaken
}

// sync runs one call at a time, so each comes either before or after the loss.
func (l *syncLedger) sync(name string, call func() error) error {
	l.mu.Lock()
	if f := l.failure; f != nil {
		if f.Skip == 0 {
			l.failure = nil
			l.FailFlush(*f)
		}
		f.Skip--
	}
	err := call()
	if errors.Is(err, syscall.EIO) {
		l.failed, l.unseen = true, true
		l.mu.Unlock()
		if l.maySleep() {
			time.Sleep(l.delay)
		}
		l.mu.Lock()
		l.returned = true
	}
	defer l.mu.Unlock()
	if s := l.store.Load(); err == nil && s != nil {
		overtakes := l.unseen && (!l.returned || s.flushes.err() == nil)
		l.overtaken = l.overtaken || overtakes
		for _, serial := range l.written[name] {
			if _, known := l.covered[serial]; !known {
				l.covered[serial] = overtakes
			}
		}
		delete(l.written, name)
	}
	return err
}

// maySleep is false if the caller may hold a Log.mu. Virtual time stands still while anything waits for one.
func (l *syncLedger) maySleep() bool {
	s := l.store.Load()
	if s == nil {
		return false
	}
	for _, log := range s.all() {
		if !log.mu.TryLock() {
			return false
		}
		log.mu.Unlock()
	}
	return len(s.spare.mu)+len(s.propsMu) == 0 // the holder of a Log.mu can wait for these
}

func (l *syncLedger) SyncDir(name string) error {
	return l.sync(name, func() error { return l.Crash.SyncDir(name) })
}

func (l *syncLedger) OpenWrite(name string) (vfs.File, error) {
	f, err := l.Crash.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	return ledgerFile{f, l, name}, nil
}

type ledgerFile struct {
	vfs.File
	ledger *syncLedger
	name   string
}

func (f ledgerFile) Sync() error { return f.ledger.sync(f.name, f.File.Sync) }

func (f ledgerFile) WriteAt(p []byte, pos int64) (int, error) {
	l := f.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	n, err := f.File.WriteAt(p, pos)
	for _, rest := range bytes.Split(p[:n], []byte("<#"))[1:] {
		digits, _, _ := bytes.Cut(rest, []byte("#>"))
		if serial, err := strconv.Atoi(string(digits)); err == nil {
			l.written[f.name] = append(l.written[f.name], serial)
		}
	}
	return n, err
}
