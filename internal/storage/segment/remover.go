package segment

import (
	"errors"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/limit"
	"kaasd/internal/storage/vfs"
)

const (
	// removalRate is in bytes per second. It rises if a file would wait for more than maxRemovalDelay.
	removalRate     = 256 << 20
	maxRemovalDelay = 5 * time.Minute

	// With less than this above the disk's reserve, nothing is paced. It lasts a fast producer for
	// the seconds that a file system may take to make freed blocks available.
	removalHeadroom = 2 << 30

	// The worker rests in steps, between which it notices a shutdown or a filling disk. Small files
	// together earn one step.
	removalRest = 50 * time.Millisecond
)

// remover empties the directories with deleteSuffix, one file at a time. Freeing gigabytes at once
// stalls a disk that is mounted with "discard", and the late syncs then stop every busy tenant.
//
// The directories are its only durable state, so a startup resumes what a shutdown has left.
type remover struct {
	store    *Store
	waiting  atomic.Int64 // bytes that are about to be freed
	warnings limit.LogLimiter

	removing sync.Mutex // held during a removal; precedes mu

	mu      sync.Mutex
	queue   []removal // each directory follows its files
	running bool
	rate    float64   // bytes per second; it falls only when the queue is empty
	paidAt  time.Time // when the removals so far have had their time
}

type removal struct {
	path  string
	bytes int64 // 0 for all but segments, and for those that a backup has linked
}

// add queues a directory, whose bytes count as free from now on. Only start begins their removal.
func (r *remover) add(dir string) {
	s := r.store
	names, err := s.o.FS.ReadDir(dir)
	if errors.Is(err, vfs.ErrDescriptors) {
		s.warnDescriptors(err)
		if s.startTask() {
			go r.addLater(dir)
		}
		return
	}
	if err != nil {
		r.warn(dir, err)
		return
	}
	var files []removal
	for _, name := range names {
		if !logFileName.MatchString(name) { // another program's file stays, and so does the directory
			continue
		}
		file := path.Join(dir, name)
		bytes := r.freedBy(file)
		r.waiting.Add(bytes)
		files = append(files, removal{file, bytes})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) == 0 {
		r.rate = removalRate
	}
	r.rate = max(r.rate, float64(r.waiting.Load())/maxRemovalDelay.Seconds())
	r.queue = append(append(r.queue, files...), removal{path: dir})
}

func (r *remover) addLater(dir string) {
	defer r.store.endTask()
	select {
	case <-time.After(time.Second):
		r.add(dir)
		r.start()
	case <-r.store.stopped:
	}
}

func (r *remover) freedBy(file string) int64 {
	if !strings.HasSuffix(file, logSuffix) {
		return 0
	}
	if shared, err := r.store.o.FS.Shared(file); shared || err != nil {
		return 0
	}
	size, _ := r.store.o.FS.Stat(file) // its removal reports the error
	return size
}

// start runs the worker until the queue is empty or the store closes.
func (r *remover) start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.running && r.store.startTask() {
		r.running = true
		go r.work()
	}
}

func (r *remover) work() {
	defer r.store.endTask()
	for !r.store.isClosing() {
		r.mu.Lock()
		done := len(r.queue) == 0
		ahead := !done && r.queue[0].bytes > 0 && time.Until(r.paidAt) >= removalRest
		r.running = !done
		r.mu.Unlock()
		switch {
		case done:
			return
		case !r.paces():
			r.removeNext()
		case ahead:
			time.Sleep(removalRest)
		default:
			r.removePaced()
		}
	}
}

// paces reports whether files may wait. In memory, or without turns for the disk, they never do.
func (r *remover) paces() bool {
	o := &r.store.o
	free, err := o.FS.Free(o.Dir)
	return r.store.turns != nil && err == nil && free-o.DiskReserve >= removalHeadroom
}

func (r *remover) removePaced() {
	start := time.Now()
	bytes, _ := r.removeNext()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.paidAt.Before(start) {
		r.paidAt = start
	}
	r.paidAt = r.paidAt.Add(time.Duration(float64(bytes) / r.rate * float64(time.Second)))
}

// removeNext waits for a running removal, and then makes the next one, if there is any.
func (r *remover) removeNext() (bytes int64, ok bool) {
	r.removing.Lock()
	defer r.removing.Unlock()
	r.mu.Lock()
	if len(r.queue) == 0 {
		r.mu.Unlock()
		return 0, false
	}
	next := r.queue[0]
	r.queue[0] = removal{}
	r.queue = r.queue[1:]
	r.mu.Unlock()

	r.warn(next.path, r.remove(next.path))
	r.waiting.Add(-next.bytes)
	return next.bytes, true
}

func (r *remover) remove(name string) error {
	// A power failure could otherwise bring back the directory's name and some segments without their
	// topic ID, and a new topic of that name would get them.
	if path.Base(name) == metadataFile {
		if err := r.store.syncDeletions(); err != nil {
			return err
		}
	}
	return r.store.o.FS.Remove(name)
}

func (r *remover) warn(name string, err error) {
	if err == nil || isNotExist(err) {
		return
	}
	if suppressed, ok := r.warnings.Allow("", "", time.Now()); ok {
		r.store.log.Warn("cannot remove deleted files; retrying at the next startup",
			zap.String("folder", name), zap.Error(err), limit.Suppressed(suppressed))
	}
}
