package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"kaasd/internal/ctxtime"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/kv"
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
		return Result{}, err
	}
	r, err := newRun(ctx, o, importOperation)
	if err != nil {
		return Result{}, err
	}
	defer r.close()
	for attempt := 1; r.image == nil; attempt++ { // it can meet a write of the running node
		r.image, err = metadata.PeekImage(ctx, fsys, dir)
		if r.image == nil && (attempt == 5 || !ctxtime.Sleep(ctx, 100*time.Millisecond)) {
			return Result{}, fmt.Errorf("read the metadata in %s: %w", dir, cmp.Or(err, fs.ErrNotExist))
		}
	}
	im := importer{r, stopped}
	for _, step := range []func(context.Context) error{im.identify, im.checkBucket, im.prepare, im.checkWritable} {
		if err := step(ctx); err != nil {
			return Result{}, err
		}
	}
	size, err := segmentBytes(fsys, dir, r.image)
	return r.result(size), err
}

// checkWritable sends a write whose conditions cannot hold. etcd checks its permission and its space all the same.
func (im importer) checkWritable(ctx context.Context) error {
	never := []kv.Cond{kv.Missing(jobKey), kv.ModifiedAt(jobKey, 1)}
	if _, err := im.o.KV.Txn(ctx, kv.Txn{If: never, Then: []kv.Op{kv.Put(jobKey, nil)}}); err != nil {
		return fmt.Errorf("write to etcd: %w", err)
	}
	return nil
}

// segmentBytes adds up the topics' segment files. Retention can delete them meanwhile.
func segmentBytes(fsys vfs.FS, dir string, image *metadata.Image) (total int64, err error) {
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			logDir := filepath.Join(dir, partitionOf(t.Name, t.ID, i).TopicPartition.String())
			names, err := fsys.ReadDir(logDir)
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return 0, err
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
