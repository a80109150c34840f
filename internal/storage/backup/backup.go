package backup

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// Options configures a backup.
type Options struct {
	DataDir     string
	Destination string // a new or empty directory
	// Link shares the sealed segments with DataDir through hard links, instead of copying them.
	Link bool
	// AllowProblems completes a backup whose verification finds damage.
	AllowProblems bool
	// Progress is called at the start of each Phase, and every second during it.
	Progress func(Progress)

	fsync func(path string) error         // replaces syncPath in tests
	free  func(dir string) (int64, error) // replaces vfs.FS.Free in tests
}

// Phase is a step of a backup.
type Phase string

// The phases, in order.
const (
	Copying   Phase = "copying"
	Verifying Phase = "verifying"
	Syncing   Phase = "syncing"
)

// Progress is the state of a backup.
type Progress struct {
	Phase       Phase
	Running     bool  // the source is a running broker
	Done, Total int64 // bytes; Total is 0 while Syncing
}

// Result describes a backup.
type Result struct {
	Running bool      // the source was a running broker
	AsOf    time.Time // it has everything that was acknowledged before this
	// LinkedBytes are shared with the source, and CopiedBytes take new space.
	LinkedBytes, CopiedBytes int64
	SameFileSystem           bool // as the source
	// Unrecorded is why the time of a complete backup could not be stored in the source.
	Unrecorded error
	segment.CopyReport
}

// ErrProblems reports that the verification has found damage. Result lists it.
var ErrProblems = errors.New("the copy has problems")

// Run makes a backup. After an error it removes what it has written.
func Run(ctx context.Context, o Options) (Result, error) {
	if _, err := segment.InUse(vfs.OS(), o.DataDir); err != nil {
		return Result{}, &SourceError{err}
	}
	if o.fsync == nil {
		o.fsync = syncPath
	}
	if o.free == nil {
		o.free = vfs.OS().Free
	}
	j := &job{o: o, kind: full}
	if o.Link {
		j.kind = linked
	}
	dest, err := createDestination(o)
	if err == nil {
		if err = j.run(ctx, dest); err != nil {
			dest.discard()
		}
	}
	if err == nil {
		j.result.SameFileSystem = sameFileSystem(dest.dir, o.DataDir)
		j.result.Unrecorded = j.kind.record(o.DataDir, j.result.AsOf)
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		err = fmt.Errorf("destination %s is full (free space or choose another): %v", o.Destination, err)
	}
	return j.result, err
}

// SourceError reports that Options.DataDir is not the data directory of a single node.
type SourceError struct{ error }

// Unwrap returns the cause.
func (e *SourceError) Unwrap() error { return e.error }

// job is one call of Run.
type job struct {
	o      Options
	kind   kind
	result Result
	done   atomic.Int64 // bytes of the current phase
}

func (j *job) run(ctx context.Context, dest *destination) error {
	j.result.AsOf = time.Now()
	src, err := openSource(ctx, j.o.DataDir)
	defer src.close()
	if err != nil {
		return err
	}
	j.result.Running = src.broker != nil
	if err := j.plan(src, dest); err != nil {
		return err
	}

	// The disk writes the large files while later ones are copied and verified.
	written := make(chan string, len(src.entries))
	var early errgroup.Group
	for range syncThreads {
		early.Go(func() error {
			for path := range written {
				if err := errors.Join(ctx.Err(), dest.fsync(path)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err = j.copy(ctx, src, dest, written)
	close(written)
	if err == nil {
		err = j.verify(ctx, src, dest)
	}
	if err != nil {
		_ = early.Wait() // err is the cause
		return err
	}
	return j.phase(ctx, Syncing, 0, nil, func(ctx context.Context) error {
		if err := early.Wait(); err != nil {
			return err
		}
		if err := dest.writeRecords(j.o.DataDir, j.kind, j.result.AsOf); err != nil {
			return err
		}
		return dest.commit(ctx, segment.BackupProperties(src.properties))
	})
}

// plan decides what to link, and checks that the rest fits.
func (j *job) plan(src *source, dest *destination) error {
	if j.o.Link {
		if err := dest.checkLinks(src.dir); err != nil {
			return err
		}
		j.result.LinkedBytes = src.selectLinks()
	}
	j.result.CopiedBytes = src.size() - j.result.LinkedBytes
	return j.checkSpace(dest.dir)
}

func (j *job) checkSpace(dir string) error {
	free, err := j.o.free(dir)
	if err != nil {
		return nil // the writes will tell
	}
	need := j.result.CopiedBytes
	// A linked backup is on the broker's disk, and a broker rejects writes at its reserve. The
	// command cannot see the broker's flags, so it assumes the default.
	if reserve := segment.DefaultOptions().DiskReserve; j.o.Link && free < need+reserve {
		return fmt.Errorf("the broker's disk has %s free, but a linked backup copies %s and must leave %s for the broker "+
			"(free space, lower segment.bytes, or make a full backup on another disk)",
			bytesize.Approx(float64(free)), bytesize.Approx(float64(need)), bytesize.Approx(float64(reserve)))
	}
	if free < need {
		return fmt.Errorf("destination %s has %s free, but the backup needs %s (free space or choose another)",
			dir, bytesize.Approx(float64(free)), bytesize.Approx(float64(need)))
	}
	return nil
}

func (j *job) copy(ctx context.Context, src *source, dest *destination, written chan<- string) error {
	defer src.close()
	err := j.phase(ctx, Copying, j.result.CopiedBytes, src.check, func(ctx context.Context) error {
		return dest.copy(ctx, src, &j.done, written)
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	// A change of the source also explains a failed read, so it is reported first.
	if changed := src.check(); changed != nil {
		return changed
	}
	return err
}

func (j *job) verify(ctx context.Context, src *source, dest *destination) error {
	return j.phase(ctx, Verifying, src.size(), nil, func(ctx context.Context) (err error) {
		fsys := copyFS{vfs.ObserveReads(vfs.OS(), func(n int) error {
			j.done.Add(int64(n))
			return ctx.Err()
		})}
		if j.result.CopyReport, err = segment.VerifyCopy(fsys, dest.dir); err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if len(j.result.Problems) > 0 {
			if j.o.AllowProblems {
				return nil // recovery would cut off what an operator may still save
			}
			return ErrProblems
		}
		return segment.RecoverCopy(fsys, dest.dir, src.properties)
	})
}

// phase runs work and reports its progress. If that has advanced it also calls check, which
// may be nil. A broker thus releases the snapshot of a command whose destination hangs.
func (j *job) phase(ctx context.Context, p Phase, total int64, check func() error, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	j.done.Store(0)
	j.o.Progress(Progress{p, j.result.Running, 0, total})
	result := make(chan error, 1)
	go func() { result <- work(ctx) }()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for previous := int64(0); ; {
		select {
		case err := <-result:
			return err
		case <-tick.C:
		}
		done := j.done.Load()
		j.o.Progress(Progress{p, j.result.Running, min(done, total), total})
		if check == nil || done == previous {
			continue
		}
		previous = done
		if err := check(); err != nil {
			cancel()
			<-result
			return err
		}
	}
}
