package registry

import (
	"context"
	"fmt"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/kv"
	"kaasd/internal/storage/object"
)

// VersionFor returns the version of a cluster whose metadata needs a data format.
func VersionFor(f storage.Format) int { return versionByFormat[f] }

// versionByFormat needs a row for each new format, with a version above FastCommitVersion.
var versionByFormat = [...]int{
	1, storage.Format1: 1, storage.Format2: 1, storage.Format3: 2, storage.Format4: 3, storage.Format5: 5, storage.Format6: 6,
}

// missingBefore says what a release lacks if it does not know a version.
var missingBefore = [MaxVersion + 1]string{
	2: "would ignore stored tenants, a stored broker total and quotas for a client ID prefix",
	3: "cannot read the tenant keys restricted, protected and self_service, or tenants from tenants.file",
	4: "would take over a partition without the records of its fast commits",
	5: "cannot read the tenant key total_retention",
	6: "cannot read dead-letter topics, or groups that have one",
}

// UsedFastCommits reports whether the cluster has ever turned on fast commits.
func (id Identity) UsedFastCommits() bool {
	return id.Version >= FastCommitVersion && !id.NoFastCommits
}

// Raised returns the identity after the first use of what a version adds.
func (id Identity) Raised(version int) Identity {
	usedFastCommits := id.UsedFastCommits() || version == FastCommitVersion
	id.Version = max(id.Version, version)
	id.NoFastCommits = id.Version > FastCommitVersion && !usedFastCommits
	return id
}

// isBehind reports whether other records a use that id does not.
func (id Identity) isBehind(other Identity) bool {
	lacksFastCommits := other.UsedFastCommits() && !id.UsedFastCommits()
	return id.Version < other.Version || lacksFastCommits
}

// CheckVersion returns InvalidConfig if a broker cannot serve a version of the cluster.
func CheckVersion(brokers []*Broker, version int) error {
	for _, b := range brokers {
		if max(b.MaxVersion, formatVersion) < version {
			return kafka.Errorf(kafka.InvalidConfig, "broker %d runs kaasd %s, which %s "+
				"(upgrade all brokers first; once one of these is stored, you cannot go back to that release)",
				b.ID, b.Release, missingBefore[version])
		}
	}
	return nil
}

// RaiseVersion raises the cluster to at least a version, so that releases without it can neither
// join nor recover the cluster. It fails with the error of CheckVersion while such a broker is
// registered. Calls may race, and may be repeated after an error.
func RaiseVersion(ctx context.Context, store kv.Store, bucket object.Bucket, id Identity, version int) error {
	if err := raiseKey(ctx, store, id, version); err != nil {
		return err
	}
	// A write can replace that of a concurrent call with a higher version. That call has
	// raised the key before, so the next round repairs the object.
	for {
		key, err := ReadIdentity(ctx, store)
		if err != nil {
			return err
		}
		stored, err := ReadBucketIdentity(ctx, bucket)
		switch {
		case err != nil:
			return err
		case !stored.equal(id) || !key.equal(id):
			return ErrReplaced
		case !stored.isBehind(key):
			return nil
		}
		if err := writeObject(ctx, bucket, key); err != nil {
			return err
		}
	}
}

func raiseKey(ctx context.Context, store kv.Store, id Identity, version int) error {
	for {
		m, err := readMembers(ctx, store, id)
		if err != nil {
			return err
		}
		raised := m.identity.Raised(version)
		if !m.identity.isBehind(raised) {
			return nil
		}
		if err := CheckVersion(m.brokers, version); err != nil {
			return err
		}
		// An older broker that registers now either fails these conditions or sees the new key.
		r, err := store.Txn(ctx, kv.Txn{If: m.unchanged, Then: []kv.Op{kv.Put(identityName, raised.value())}})
		if err != nil {
			return fmt.Errorf("write the cluster key to etcd: %w", err)
		}
		if r.Succeeded {
			return nil
		}
	}
}
