package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/vfs"
)

const (
	diskCheckInterval = time.Second
	maxDiskFailures   = 5 // consecutive checks
	probeBytes        = 4 << 10

	minFreeBytes        = 8 << 20 // for one WAL object
	minStartupFreeBytes = 4 * minFreeBytes
)

// fitCache lowers CacheBytes to what the volume can hold. The cache must be empty. A
// quarter stays free, because blocks in use can exceed the cache's size.
func (o *Options) fitCache(log *zap.Logger) error {
	free, err := o.requireFree(minStartupFreeBytes)
	if fits := free / 4 * 3; err == nil && fits < o.CacheBytes {
		log.Info("cluster.cache.bytes does not fit in data.dir; using a smaller cache",
			zap.Int64("setting", o.CacheBytes), zap.Int64("free_bytes", free), zap.Int64("cache_bytes", fits))
		o.CacheBytes = fits
	}
	return err
}

func (o *Options) requireFree(bytes int64) (free int64, err error) {
	if free, err = o.FS.Free(o.Dir); err == nil && free < bytes {
		err = fmt.Errorf("%w: %s has %d bytes free, and the cache needs %d MiB", vfs.ErrFull, o.Dir, free, bytes>>20)
	}
	return free, err
}

// MonitorDisk runs until ctx is canceled, or fails once the cache's disk is persistently
// unusable. The store can then neither read nor checkpoint, so its logs must fail over.
func (s *Store) MonitorDisk(ctx context.Context) error {
	for failures := 0; ctxtime.Sleep(ctx, diskCheckInterval); {
		err := s.probeDisk()
		if errors.Is(err, vfs.ErrFull) { // other files have taken the space since startup
			current := s.session.Load()
			current.report(opCache, err)
			current.spool.EvictHalf()
			s.archive.EvictHalf()
			err = s.probeDisk()
		}
		if err == nil || errors.Is(err, vfs.ErrDescriptors) {
			failures = 0
		} else if failures++; failures == maxDiskFailures {
			err = fmt.Errorf("data.dir %s has been unusable for %v (free or replace the volume; it holds only a cache): %w",
				s.o.Dir, maxDiskFailures*diskCheckInterval, err)
			s.diskFailure.Store(&err)
			return err
		}
	}
	return nil
}

// Healthy returns the error with which MonitorDisk has failed, if any.
func (s *Store) Healthy() error {
	if err := s.diskFailure.Load(); err != nil {
		return *err
	}
	return nil
}

// probeDisk writes and reads a new file. It syncs, or the page cache would hide a failed
// device.
func (s *Store) probeDisk() error {
	name := path.Join(s.o.Dir, cacheDir, "probe")
	if err := s.o.FS.MkdirAll(path.Dir(name)); err != nil {
		return err
	}
	if _, err := s.o.requireFree(minFreeBytes); err != nil {
		return err
	}
	file, err := s.o.FS.OpenWrite(name)
	if err != nil {
		return err
	}
	content := make([]byte, probeBytes)
	_, writeErr := file.WriteAt(content, 0)
	_, readErr := file.ReadAt(content, 0)
	return cmp.Or(writeErr, readErr, file.Sync(), file.Close(), s.o.FS.Remove(name))
}
