package provision

import (
	"context"
	"errors"
	"fmt"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/segment"
)

type importer struct {
	*run
	dir *segment.Stopped
}

// Import creates a cluster with all state of a single node. Both stores must be unused
// or hold an unfinished import of the same directory.
func Import(ctx context.Context, dir *segment.Stopped, o Options) (Result, error) {
	r, err := newRun(ctx, o, importOperation)
	if err != nil {
		return Result{}, err
	}
	defer r.close()
	im := importer{r, dir}
	for _, step := range []func(context.Context) error{im.identify, im.checkBucket, im.readImage, im.begin, im.copyCoordinators} {
		if err := step(ctx); err != nil {
			return Result{}, err
		}
	}
	logs, size := im.topicLogs()
	if err := im.forEach(ctx, Progress{Step: "uploading partitions", TotalBytes: size}, logs, im.copyLog); err != nil {
		return Result{}, err
	}
	if err := dir.CheckUnchanged(); err != nil {
		return Result{}, err
	}
	for name, content := range o.Objects {
		if err := object.Write(ctx, o.Bucket, name, content); err != nil {
			return Result{}, fmt.Errorf("upload %s: %w", name, err)
		}
	}
	return im.result(size), im.finish(ctx)
}

// identify sets the identity of a new job, or checks that of a resumed one.
func (im importer) identify(context.Context) error {
	switch j := &im.job; {
	case !j.resumed():
		j.Source, j.Identity = im.dir.Fingerprint, registry.NewIdentity(im.dir.ClusterID, im.o.Shards)
		j.Identity.FirstEpoch = im.dir.Epoch + 1
	case j.Source != im.dir.Fingerprint:
		return errors.New("cluster.prefix holds an unfinished import of another data directory, or a broker has run on this one since (use another prefix)")
	case j.Identity.Shards != im.o.Shards:
		return fmt.Errorf("cluster.shards is %d, but the unfinished import began with %d", im.o.Shards, j.Identity.Shards)
	}
	return nil
}

// checkBucket rejects a bucket with objects that are not from this job.
func (im importer) checkBucket(ctx context.Context) error {
	switch id, err := registry.ReadBucketIdentity(ctx, im.o.Bucket); {
	case err == nil && id.Token != im.job.Identity.Token:
		return fmt.Errorf("the bucket already holds cluster %s under cluster.prefix (use another prefix)", id.ID)
	case err != nil && !errors.Is(err, registry.ErrNoCluster):
		return err
	case im.job.resumed():
		return nil
	}
	for info, err := range im.o.Bucket.List(ctx, "") {
		if err != nil {
			return fmt.Errorf("list the bucket: %w", err)
		}
		if info.Name != "" && !registry.IsProbe(info.Name) {
			return fmt.Errorf("the bucket has objects such as %q under cluster.prefix (use another prefix)", info.Name)
		}
	}
	return nil
}

func (im importer) readImage(ctx context.Context) error {
	log, err := im.dir.Log(storage.Partition{TopicPartition: metadata.LogPartition, ID: metadata.LogID})
	if err != nil {
		return err
	}
	for p := range im.dir.Sizes() {
		if log.Size() == 0 && !p.IsInternal() {
			return fmt.Errorf("%s is empty, but topic logs such as %s exist (restore the data directory from a backup)", metadata.LogPartition, p.TopicPartition)
		}
	}
	im.image, err = metadata.ReadImage(ctx, log)
	return err
}

// topicLogs returns the partitions of all topics and their total size.
func (im importer) topicLogs() (logs []storage.Partition, total int64) {
	sizes := im.dir.Sizes()
	for _, t := range im.image.Topics() {
		for i := range t.Partitions {
			p := partitionOf(t.Name, t.ID, i)
			logs, total = append(logs, p), total+sizes[p]
		}
	}
	return logs, total
}

// resumeLog opens a log with the batches that earlier runs have uploaded.
func (im importer) resumeLog(ctx context.Context, p storage.Partition) (*archive.Log, error) {
	var root wal.Root
	e, err := kv.Read(ctx, im.o.KV, logKey(p))
	if err == nil && e.Exists() {
		root, err = wal.DecodeRoot(e.Value)
	}
	if err != nil {
		return nil, fmt.Errorf("read key %s: %w", logKey(p), err)
	}
	return im.openLog(ctx, p, root.Manifest)
}

func (im importer) copyLog(ctx context.Context, p storage.Partition) error {
	log, err := im.resumeLog(ctx, p)
	if err != nil {
		return err
	}
	defer log.Close()
	upload := log.Import()
	err = im.dir.Export(ctx, p, func(s segment.Exported) error {
		c := archive.Checkpoint{Data: s.Data, Size: s.Size, End: s.Next, Producers: s.Producers, Aborted: s.Aborted}
		err := upload.Add(ctx, c, archive.Origin{Start: s.LogStart, Written: s.Written, ValidatedEpoch: im.dir.ValidatedEpoch})
		if err == nil {
			im.advance(0, s.Size)
		}
		return err
	})
	if err != nil {
		return err
	}
	return upload.Flush(ctx)
}
