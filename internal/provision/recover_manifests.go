package provision

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/group"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/txn"
)

// recoveredLog is what the bucket holds of one log.
type recoveredLog struct {
	storage.Partition
	manifest manifestChoice
	tail     []walBatch // follows the manifest

	hasUnfinished bool // an unfinished run has left objects
}

// manifestChoice describes the manifest that a log starts from. The zero value is none.
type manifestChoice struct {
	name           string
	epoch          int32 // in which it was written
	lastBatchEpoch int32
	end            int64
	incomplete     bool // a segment is missing
}

// base returns the manifest of a log, which is nil if it has no segments or manifests.
func (l *recoveredLog) base() manifestChoice {
	if l == nil {
		return manifestChoice{}
	}
	return l.manifest
}

func (l *recoveredLog) tailBytes() (size int64) {
	for _, b := range l.tail {
		size += b.header.Size()
	}
	return size
}

func compareLogs(a, b *recoveredLog) int {
	return cmp.Or(bytes.Compare(a.ID[:], b.ID[:]), cmp.Compare(a.Partition.Partition, b.Partition.Partition))
}

// partition looks a log up in the metadata.
func (r *recoverer) partition(id wal.LogID) (p storage.Partition, exists bool) {
	switch id.Topic {
	case group.LogID:
		return partitionOf(group.LogPartition.Topic, id.Topic, id.Partition), true
	case txn.LogID:
		return partitionOf(txn.LogPartition.Topic, id.Topic, id.Partition), true
	}
	t, exists := r.image.TopicByID(id.Topic)
	if !exists || id.Partition >= t.Partitions {
		return p, false
	}
	return partitionOf(t.Name, id.Topic, id.Partition), true
}

// findOrAddLog returns nil if the metadata lacks the log.
func (r *recoverer) findOrAddLog(id wal.LogID) *recoveredLog {
	if p, exists := r.partition(id); exists && r.logs[id] == nil {
		r.logs[id] = &recoveredLog{Partition: p}
	}
	return r.logs[id]
}

// findManifests chooses a manifest for each log in the bucket.
func (r *recoverer) findManifests(ctx context.Context) error {
	r.progress = Progress{Step: "reading manifests"}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(workers)
	unknown := 0
	for names, err := range archive.List(ctx, r.o.Bucket) {
		if err != nil {
			g.Go(func() error { return err })
			break
		}
		slices.SortFunc(names, archive.Name.Compare)
		r.lastEpoch = max(r.lastEpoch, names[len(names)-1].Epoch())
		l := r.findOrAddLog(names[0].Log)
		if l == nil {
			unknown++
			continue
		}
		l.hasUnfinished = slices.ContainsFunc(names, r.isFromUnfinishedRun)
		g.Go(func() error { return r.chooseManifest(ctx, l, names) })
	}
	if unknown > 0 {
		r.warn("partitions that the metadata lacks, normally because they were deleted, are not recovered: %d", unknown)
	}
	return g.Wait()
}

// isCandidate reports whether an object is a manifest of the cluster's current history.
func (r *recoverer) isCandidate(name archive.Name) bool {
	emptiedSince := name.Log.Topic == txn.LogID && name.Epoch() < r.old.FirstEpoch-1
	return name.Manifest && !r.isFromUnfinishedRun(name) && !emptiedSince
}

func (r *recoverer) isFromUnfinishedRun(name archive.Name) bool {
	return strings.HasPrefix(name.Incarnation(), incarnationPrefix) && name.Epoch() >= r.old.FirstEpoch
}

// chooseManifest takes the newest manifest whose segments all exist, because the
// deletion of one that was never published may have been interrupted. If there is none,
// it takes the newest that is readable. names are in order of age.
func (r *recoverer) chooseManifest(ctx context.Context, l *recoveredLog, names []archive.Name) error {
	var damage error
	for _, name := range slices.Backward(names) {
		if !r.isCandidate(name) {
			continue
		}
		state, missing, err := archive.Inspect(ctx, r.o.Bucket, name)
		if archive.IsDamage(err) {
			damage = err
			r.warn("%s: %v", l.TopicPartition, err)
			continue
		} else if err != nil {
			return err
		}
		for _, existing := range names {
			delete(missing, existing)
		}
		if l.manifest.name == "" || len(missing) == 0 {
			l.manifest = manifestChoice{name: name.String(), epoch: name.Epoch(), end: state.End, incomplete: len(missing) > 0}
			if n := len(state.Epochs); n > 0 {
				l.manifest.lastBatchEpoch = state.Epochs[n-1].Epoch
			}
		}
		if len(missing) == 0 {
			break
		}
		r.warn("%s: segments of manifest %s are missing: %d", l.TopicPartition, name, len(missing))
	}
	if l.manifest.name == "" && damage != nil {
		return fmt.Errorf("%s has no readable manifest: %w (restore it, or delete it to recover the partition as empty)", l.TopicPartition, damage)
	}
	r.advance(1, 0)
	return nil
}
