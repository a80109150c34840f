package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"kaasd/internal/cluster/registry"
	"kaasd/internal/storage/kv"
)

const (
	jobKey     = "provision"
	jobVersion = 1

	importOperation  = "import"
	recoverOperation = "recover"
)

// ErrClusterExists means that etcd holds a cluster, possibly from an earlier run.
var ErrClusterExists = errors.New("etcd already holds a cluster under cluster.prefix")

// job is an import or a recovery, across all of its runs.
type job struct {
	Version   int               `json:"version"`
	Operation string            `json:"operation"`
	Source    string            `json:"source"` // the directory's fingerprint, or the old cluster's token
	Identity  registry.Identity `json:"identity"`

	revision kv.Revision // of jobKey; 0 for a new job
}

func (j *job) resumed() bool { return j.revision != 0 }

func decodeJob(value []byte) (job, error) {
	var j job
	err := json.Unmarshal(value, &j)
	switch {
	case j.Version > jobVersion:
		return j, fmt.Errorf("format version %d is not supported: this release reads version %d (upgrade kaasd)", j.Version, jobVersion)
	case err == nil && (j.Version != jobVersion || j.Identity.Shards < 1):
		return j, errors.New("the version or the shard count is missing")
	}
	return j, err
}

// readJob returns the unfinished job, or a new one if etcd is empty.
func readJob(ctx context.Context, store kv.Store, operation string) (job, error) {
	if id, err := registry.ReadIdentity(ctx, store); err == nil {
		return job{}, fmt.Errorf("%w: %s (%s)", ErrClusterExists, id.ID, emptyEtcdAdvice(operation))
	} else if !errors.Is(err, registry.ErrNoCluster) {
		return job{}, err
	}
	entries, _, err := store.List(ctx, "")
	if err != nil {
		return job{}, fmt.Errorf("list the keys in etcd: %w", err)
	}
	for _, e := range entries {
		if e.Key != jobKey {
			continue
		}
		j, err := decodeJob(e.Value)
		if err != nil {
			return j, fmt.Errorf("read key %s: %w", jobKey, err)
		}
		if j.revision = e.Modified; j.Operation != operation {
			return j, fmt.Errorf("etcd holds an unfinished `kaasd cluster %s` under cluster.prefix (run it again)", j.Operation)
		}
		return j, nil
	}
	if len(entries) > 0 {
		return job{}, fmt.Errorf("etcd has keys such as %q under cluster.prefix (%s)", entries[0].Key, emptyEtcdAdvice(operation))
	}
	return job{Version: jobVersion, Operation: operation}, nil
}

func emptyEtcdAdvice(operation string) string {
	advice := operation + " needs an etcd with no keys under the prefix"
	if operation == recoverOperation {
		advice += "; if they are outdated, stop all brokers and delete them with `etcdctl del --prefix PREFIX/`"
	}
	return advice
}

// claim stores j and thereby fences its earlier runs.
func (j *job) claim(ctx context.Context, store kv.Store) error {
	value, err := json.Marshal(j)
	if err == nil {
		j.revision, err = j.write(ctx, store, kv.Put(jobKey, value))
	}
	return err
}

// write applies op unless another run has claimed the job. It must not be retried: the
// failed attempt could still be applied after a later write.
func (j *job) write(ctx context.Context, store kv.Store, op kv.Op) (kv.Revision, error) {
	r, err := store.Txn(ctx, kv.Txn{If: []kv.Cond{kv.ModifiedAt(jobKey, j.revision)}, Then: []kv.Op{op}})
	if err != nil {
		return 0, fmt.Errorf("write to etcd: %w", err)
	}
	if !r.Succeeded {
		return 0, fmt.Errorf("another `kaasd cluster %s` has taken over", j.Operation)
	}
	return r.Revision, nil
}
