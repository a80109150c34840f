package provision

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/group"
	"kaasd/internal/metadata"
	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/archive"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/txn"
)

const (
	// Clients have seen leader epochs and producer IDs that only etcd recorded. These
	// margins keep the recovered cluster from issuing them again.
	epochMargin      = 1_000_000
	producerIDMargin = 1 << 32

	// quietTime is how long the WALs must not grow before a recovery begins.
	quietTime = time.Second
	// heartbeatWait replaces quietTime if a controller has ever run. It allows for one
	// failed heartbeat.
	heartbeatWait = 2*registry.HeartbeatInterval + quietTime
)

var errRunning = errors.New("brokers are still writing to the bucket (check cluster.etcd.endpoints, and stop all brokers first)")

// Recovery is the result of Recover.
type Recovery struct {
	Result
	MetadataTime time.Time `json:"metadata_time"` // later changes to the metadata are lost
	Warnings     []string  `json:"warnings"`
}

type recoverer struct {
	*run
	topics, groups, transactions []storage.Partition // the logs that have objects
	heartbeat                    string              // when the run began
	lastEpoch                    int32

	// run.mu guards these while a step writes to them.
	manifests map[wal.LogID]string
	offsets   map[wal.LogID]storage.Offsets // of the topics
	report    Recovery
}

// Recover fills an empty etcd from the newest metadata copy and manifests in the bucket.
// Batches that had no checkpoint are lost.
//
// Each log stops at a different moment, so the coordinators no longer match the
// partitions. Recover therefore aborts all open transactions, forgets all transactional
// IDs, and lowers the committed offsets that exceed their logs. The cluster gets a new
// token, so that brokers reject an old copy of etcd.
func Recover(ctx context.Context, o Options) (Recovery, error) {
	run, err := newRun(ctx, o, recoverOperation)
	if err != nil {
		return Recovery{}, err
	}
	defer run.close()
	r := &recoverer{run: run, manifests: map[wal.LogID]string{}, offsets: map[wal.LogID]storage.Offsets{}, report: Recovery{Warnings: []string{}}}
	for _, step := range []func(context.Context) error{r.survey, r.begin, r.restoreLogs, r.checkHeartbeat} {
		if err := step(ctx); err != nil {
			return Recovery{}, err
		}
	}
	r.report.Result = r.result(r.report.Bytes)
	slices.Sort(r.report.Warnings)
	return r.report, r.finish(ctx, metadata.ProducerIDsReserved{Next: r.image.NextProducerID + producerIDMargin})
}

// survey reads the bucket and sets the identity of a new job. It writes nothing.
func (r *recoverer) survey(ctx context.Context) error {
	id, err := registry.ReadBucketIdentity(ctx, r.o.Bucket)
	if err != nil {
		return err
	}
	if r.job.resumed() && id.Token != r.job.Source && id.Token != r.job.Identity.Token {
		return fmt.Errorf("etcd holds an unfinished recovery of cluster %s from another bucket (check cluster.s3.bucket)", r.job.Identity.ID)
	}
	if err := r.checkQuiet(ctx); err != nil {
		return err
	}
	if r.image, r.report.MetadataTime, err = metadata.ReadImageCopy(ctx, r.o.Bucket); err != nil {
		return err
	}
	if err := r.findLogs(ctx); err != nil || r.job.resumed() {
		return err
	}
	last := max(r.lastEpoch, id.FirstEpoch)
	if last > math.MaxInt32-2*epochMargin {
		return fmt.Errorf("leader epoch %d is too high to be raised", last)
	}
	r.job.Source, r.job.Identity = id.Token, id
	r.job.Identity.Token, r.job.Identity.FirstEpoch = registry.NewToken(), last+epochMargin
	return nil
}

// checkQuiet catches a recovery into the wrong etcd while the cluster is still at work.
func (r *recoverer) checkQuiet(ctx context.Context) error {
	before, err := r.newestWALObjects(ctx)
	if err != nil {
		return err
	}
	if r.heartbeat, err = registry.ReadHeartbeat(ctx, r.o.Bucket); err != nil {
		return err
	}
	wait := quietTime
	if r.heartbeat != "" {
		wait = heartbeatWait
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
		return ctx.Err()
	}
	after, err := r.newestWALObjects(ctx)
	if err != nil {
		return err
	}
	if !maps.Equal(before, after) {
		return errRunning
	}
	return r.checkHeartbeat(ctx)
}

// checkHeartbeat fails if a controller has been active since the run began.
func (r *recoverer) checkHeartbeat(ctx context.Context) error {
	current, err := registry.ReadHeartbeat(ctx, r.o.Bucket)
	if err == nil && current != r.heartbeat {
		return errRunning
	}
	return err
}

func (r *recoverer) newestWALObjects(ctx context.Context) (map[string]string, error) {
	newest := map[string]string{}
	for info, err := range r.o.Bucket.List(ctx, wal.ObjectPrefix) {
		if err != nil {
			return nil, fmt.Errorf("list the WALs: %w", err)
		}
		newest[path.Dir(info.Name)] = info.Name
	}
	return newest, nil
}

// findLogs chooses a manifest for each log in the bucket.
func (r *recoverer) findLogs(ctx context.Context) error {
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
		if p, ok := r.addLog(names[0].Log); !ok {
			unknown++
		} else if p.ID != txn.LogID {
			g.Go(func() error { return r.chooseManifest(ctx, p, names) })
		}
	}
	if unknown > 0 {
		r.warn("partitions that were deleted, or created after the copy of the metadata, are not recovered: %d", unknown)
	}
	return g.Wait()
}

// addLog lists a log for restoreLogs, unless the metadata lacks it.
func (r *recoverer) addLog(id wal.LogID) (p storage.Partition, ok bool) {
	switch t, exists := r.image.TopicByID(id.Topic); {
	case id.Topic == group.LogID:
		p = partitionOf(group.LogPartition.Topic, id.Topic, id.Partition)
		r.groups = append(r.groups, p)
	case id.Topic == txn.LogID:
		p = partitionOf(txn.LogPartition.Topic, id.Topic, id.Partition)
		r.transactions = append(r.transactions, p)
	case exists && id.Partition < t.Partitions:
		p = partitionOf(t.Name, id.Topic, id.Partition)
		r.topics = append(r.topics, p)
	default:
		return p, false
	}
	return p, true
}

// chooseManifest takes the newest manifest whose segments all exist, because the
// deletion of one that was never published may have been interrupted. If there is none,
// it takes the newest that is readable. names are in order of age.
func (r *recoverer) chooseManifest(ctx context.Context, p storage.Partition, names []archive.Name) error {
	var chosen string
	var damage error
	for _, name := range slices.Backward(names) {
		if !name.Manifest {
			continue
		}
		_, missing, err := archive.Inspect(ctx, r.o.Bucket, name)
		if archive.IsDamage(err) {
			damage = err
			r.warn("%s: %v", p.TopicPartition, err)
			continue
		} else if err != nil {
			return err
		}
		for _, existing := range names {
			delete(missing, existing)
		}
		if chosen == "" || len(missing) == 0 {
			chosen = name.String()
		}
		if len(missing) == 0 {
			break
		}
		r.warn("%s: segments of manifest %s are missing: %d", p.TopicPartition, name, len(missing))
	}
	if chosen == "" && damage != nil {
		return fmt.Errorf("%s has no readable manifest: %w (restore it, or delete it to recover the partition as empty)", p.TopicPartition, damage)
	}
	r.advance(1, 0)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.manifests[logID(p)] = chosen
	return nil
}

func (r *recoverer) warn(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Warnings = append(r.report.Warnings, fmt.Sprintf(format, args...))
}
