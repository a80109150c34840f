package spool

import (
	"errors"
	"time"

	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/wal"
)

const (
	maxLoads = 32

	// loadAttempts keeps one failed request from ending a checkpoint of many blocks. Its
	// retry would start over if they do not all fit in the cache.
	loadAttempts = 3

	// failureTTL is how long the error of a download is returned without another attempt.
	failureTTL = 500 * time.Millisecond
)

// load is one download of a block. Its fields are guarded by Spool.mu.
type load struct {
	done   chan struct{}
	err    error
	failed time.Time
}

// Load starts downloading b, unless that is under way or unnecessary. It returns a
// channel that is closed when the attempt ends, or the error of a recent attempt.
func (s *Spool) Load(b *Block) (<-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, errClosed
	}
	if l := b.load; l != nil && (l.err == nil || time.Since(l.failed) < failureTTL) {
		return l.done, l.err
	}
	l := &load{done: make(chan struct{})}
	b.load = l
	s.loaders.Go(func() {
		defer close(l.done)
		err := s.download(b)
		if err != nil && s.ctx.Err() == nil {
			s.o.LoadFailed(err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if l.err, l.failed = err, time.Now(); err == nil {
			b.load = nil
		}
	})
	return l.done, nil
}

func (s *Spool) download(b *Block) error {
	if b.Cached() {
		return nil
	}
	if err := s.loadSlots.Acquire(s.ctx, 1); err != nil {
		return errClosed
	}
	defer s.loadSlots.Release(1)
	for attempt := 1; ; attempt++ {
		err := s.tryDownload(b)
		if err == nil || attempt == loadAttempts || errors.Is(err, wal.ErrCorrupt) || errors.Is(err, object.ErrNotFound) {
			return err
		}
	}
}

func (s *Spool) tryDownload(b *Block) error {
	buf := buffers.Get()
	defer buffers.Put(buf)
	out := &regionWriter{spool: s, size: b.Extent.Size}
	defer out.close()
	source := wal.Reader{Bucket: s.o.Bucket, Incarnation: b.Incarnation}
	if err := source.CopyBlock(s.ctx, out, b.Object, b.Extent, buf[:]); err != nil {
		return err
	}
	b.place.Store(new(out.start))
	return nil
}
