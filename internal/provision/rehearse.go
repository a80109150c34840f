package provision

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

// Rehearse makes the checks of Import, and returns the result that it would have. The node may be running.
// Rehearse reads no records, and writes only a probe to the bucket, which an import ignores if it is left behind.
func Rehearse(ctx context.Context, fsys vfs.FS, dir string, o Options) (Result, error) {
	stopped, err := segment.OpenStopped(fsys, dir)
	if _, running := errors.AsType[*vfs.LockedError](err); running {
		// Without a fingerprint, it matches no unfinished import. Nor will it once the node has stopped.
		stopped = &segment.Stopped{}
		stopped.ClusterID, err = segment.ClusterIDOf(fsys, dir)
	} else if err == nil {
		defer stopped.Close()
	}
	if err != nil {
		return Result{}, &DirError{err}
	}
	r, err := newRun(ctx, o, importOperation)
	if err != nil {
		return Result{}, err
	}
	defer r.close()
	if r.image, err = peekImage(ctx, fsys, dir); err != nil {
		return Result{}, &DirError{err}
	}
	im := importer{r, stopped}
	for _, step := range []func(context.Context) error{im.identify, im.checkBucket, im.prepare} {
		if err := step(ctx); err != nil {
			return Result{}, err
		}
	}
	if err := checkWritable(ctx, o.KV); err != nil {
		return Result{}, err
	}
	size, err := segmentBytes(fsys, dir, r.image)
	return r.result(size), err
}

// DirError means that Rehearse cannot use the data directory.
type DirError struct{ error }

// Unwrap returns the cause.
func (e *DirError) Unwrap() error { return e.error }

// peekImage tries a few times, because it can meet a write of the running node.
func peekImage(ctx context.Context, fsys vfs.FS, dir string) (image *metadata.Image, err error) {
	log := storage.Partition{TopicPartition: metadata.LogPartition, ID: metadata.LogID}
	for range 5 {
		err = segment.Peek(fsys, dir, log, metadata.LogConfig(), func(l storage.Log) (err error) {
			image, err = metadata.ReadImage(ctx, l)
			return err
		})
		if err == nil || !ctxtime.Sleep(ctx, 100*time.Millisecond) {
			break
		}
	}
	if image == nil {
		return nil, errors.Join(fmt.Errorf("cannot read the metadata in %s", dir), err)
	}
	return image, nil
}

// segmentBytes adds up the topics' segment files. Retention can delete them meanwhile.
func segmentBytes(fsys vfs.FS, dir string, image *metadata.Image) (total int64, err error) {
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			logDir := filepath.Join(dir, partitionOf(t.Name, t.ID, i).TopicPartition.String())
			names, err := fsys.ReadDir(logDir)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return 0, &DirError{err}
			}
			for _, name := range names {
				if size, err := fsys.Stat(filepath.Join(logDir, name)); err == nil && filepath.Ext(name) == ".log" {
					total += size
				}
			}
		}
	}
	return total, nil
}
