package registry

import (
	"context"
	"fmt"

	"kaasd/internal/kafka"
	"kaasd/internal/kv"
	"kaasd/internal/object"
)

// CheckTenants returns InvalidConfig if a broker would ignore stored tenants.
func CheckTenants(brokers []*Broker) error {
	for _, b := range brokers {
		if b.MaxVersion < tenantsVersion {
			return kafka.Errorf(kafka.InvalidConfig,
				"broker %d runs kaasd %s, which would ignore stored tenants, a stored broker total and quotas for a client ID prefix "+
					"(upgrade all brokers first; once one of these is stored, you cannot go back to that release)", b.ID, b.Release)
		}
	}
	return nil
}

// AllowTenants raises the version of the cluster, so that releases without stored tenants can
// neither join nor recover it. It fails with the error of CheckTenants while such a broker is
// registered. Calls may race, and may be repeated after an error.
func AllowTenants(ctx context.Context, store kv.Store, bucket object.Bucket, id Identity) error {
	id.HasTenants = true
	if err := raiseKey(ctx, store, id); err != nil {
		return err
	}
	stored, err := ReadBucketIdentity(ctx, bucket)
	switch {
	case err != nil:
		return err
	case !stored.equal(id):
		return ErrReplaced
	case stored.HasTenants:
		return nil
	}
	return writeObject(ctx, bucket, id)
}

func raiseKey(ctx context.Context, store kv.Store, id Identity) error {
	for {
		m, err := readMembers(ctx, store, id)
		if err != nil || m.identity.HasTenants {
			return err
		}
		if err := CheckTenants(m.brokers); err != nil {
			return err
		}
		// An older broker that registers now either fails these conditions or sees the new key.
		r, err := store.Txn(ctx, kv.Txn{If: m.unchanged, Then: []kv.Op{kv.Put(identityName, id.value())}})
		if err != nil {
			return fmt.Errorf("write the cluster key to etcd: %w", err)
		}
		if r.Succeeded {
			return nil
		}
	}
}
