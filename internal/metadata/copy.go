package metadata

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/ctxtime"
	"kaasd/internal/metadata/sharedlog"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/statelog"
	"kaasd/internal/storage/vfs"
)

const (
	// saveTimeout bounds how long a commit waits for the bucket. Commits must work without
	// it: deleting a topic is how a full bucket gets space again.
	saveTimeout = 3 * time.Second
	// saveInterval is the time between attempts to save the commits that did not wait.
	saveInterval = time.Second
)

// Save returns once the bucket alone holds every change in any image that a store from
// OpenShared has returned. It does no I/O if there is no new change.
func (s *Store) Save(ctx context.Context) error { return s.shared.log.Save(ctx) }

// Saved reports whether Save has nothing to write.
func (s *Store) Saved() bool { return s.shared.log.Saved() }

// awaitsBucket reports whether the commit of a change waits for Save. Quota changes must
// be quick, and a recovery skips enough producer IDs.
func awaitsBucket(c Change) bool {
	switch c.(type) {
	case QuotaSet, PrefixQuotaSet, ProducerIDsReserved:
		return false
	}
	return true
}

// trySave makes one attempt to save this broker's commits, and leaves more to keepSaving.
func (s *Store) trySave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if err := s.Save(ctx); err != nil {
		s.shared.unsaved.Store(true)
		s.reportFailure(opCopy, err)
	}
}

// keepSaving saves this broker's commits until ctx is canceled, and once more then.
func (s *Store) keepSaving(ctx context.Context) {
	for running := true; running; {
		running = ctxtime.Sleep(ctx, saveInterval)
		if s.shared.unsaved.Swap(false) {
			s.trySave(context.WithoutCancel(ctx))
		}
	}
}

// Maintain copies the image of a shared store to the bucket, at once and then every
// interval if it has changed, and deletes obsolete objects. It returns when ctx is
// canceled. One broker should run it, but several may.
func (s *Store) Maintain(ctx context.Context, interval time.Duration) {
	var copied sharedlog.Head
	for {
		var head sharedlog.Head
		var image *Image
		s.shared.log.Observe(func(h sharedlog.Head) { head, image = h, s.Image() })
		if head != copied {
			if err := s.writeCopy(ctx, head, image); err == nil {
				copied = head
			} else if ctx.Err() == nil {
				s.reportFailure(opCopy, err)
			}
		}
		if !ctxtime.Sleep(ctx, interval) {
			return
		}
	}
}

func (s *Store) writeCopy(ctx context.Context, head sharedlog.Head, image *Image) error {
	payload, err := image.snapshotPayload()
	if err != nil {
		return err
	}
	if err := s.shared.log.WriteCopy(ctx, head, payload); err != nil {
		return err
	}
	return s.shared.log.Collect(ctx)
}

// ReadImage replays a single node's metadata log without changing it. The image has the
// default broker settings, as does that of ReadImageCopy.
func ReadImage(ctx context.Context, log storage.Log) (*Image, error) {
	s := newStore(Options{}, zap.NewNop())
	s.log = statelog.New(log, logOptions)
	image, err := s.replay(ctx, s.Image())
	if err != nil {
		return nil, fmt.Errorf("read the metadata log: %w", err)
	}
	image.incomplete = s.unknownRecords > 0
	return image, nil
}

// PeekImage is ReadImage for a data directory that may be in use; see segment.Peek. The image is nil in a new one.
func PeekImage(ctx context.Context, fsys vfs.FS, dir string) (image *Image, err error) {
	err = segment.Peek(fsys, dir, storage.Partition{TopicPartition: LogPartition, ID: LogID}, LogConfig(), func(l storage.Log) (err error) {
		image, err = ReadImage(ctx, l)
		return err
	})
	return image, err
}

// ReadImageCopy returns the newest image in the bucket and the time at which it was
// written. The error wraps object.ErrNotFound if there is none.
func ReadImageCopy(ctx context.Context, bucket object.Bucket) (image *Image, written time.Time, err error) {
	image = newImage(&Options{})
	written, err = sharedlog.ReadSaved(ctx, bucket, func(payloads [][]byte, reset bool) (err error) {
		image, err = image.withPayloads(payloads, reset)
		return err
	})
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("read the copy of the metadata: %w", err)
	}
	return image, written, nil
}

// WriteSharedImage replaces the metadata of a cluster with an image plus more changes.
// No broker may be serving. It can be repeated after an error.
func WriteSharedImage(ctx context.Context, store kv.Store, bucket object.Bucket, image *Image, more ...Change) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	d := image.edit()
	if err := d.Add(more...); err != nil {
		return err
	}
	payload, err := d.snapshotPayload()
	if err == nil {
		err = sharedlog.Replace(ctx, store, bucket, payload)
	}
	if err != nil {
		return fmt.Errorf("write the metadata log: %w", err)
	}
	return nil
}
