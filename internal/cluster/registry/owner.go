package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"kaasd/internal/cluster"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

const ownerPrefix = statePrefix + "owner/"

// Owner records which incarnation may write to a log.
type Owner struct {
	// Epoch is the leader epoch. It rises whenever an incarnation loses the log.
	Epoch       int32          `json:"-"`
	Broker      kafka.BrokerID `json:"broker"`           // the current or last owner, or NoBroker
	Incarnation string         `json:"incarnation"`      // empty if the log has no owner
	Loaded      bool           `json:"loaded,omitempty"` // the owner is ready for requests
	Target      kafka.BrokerID `json:"target"`           // the requested next owner, or NoBroker
	Pin         kafka.BrokerID `json:"pin"`              // the operator's choice, or NoBroker

	Modified kv.Revision `json:"-"` // zero if the key does not exist
}

// Unowned returns the state of a log that has no owner key.
func (id Identity) Unowned() Owner {
	return Owner{Epoch: id.FirstEpoch, Broker: cluster.NoBroker, Target: cluster.NoBroker, Pin: cluster.NoBroker}
}

// TransferTo returns o with b as the owner, or with no owner if b is nil.
func (o Owner) TransferTo(b *Broker) Owner {
	if o.Incarnation != "" {
		o.Epoch++
	}
	o.Incarnation, o.Loaded, o.Target = "", false, cluster.NoBroker
	if b != nil {
		o.Broker, o.Incarnation = b.ID, b.Incarnation
	}
	return o
}

// OwnerFence holds until the owner of the given epoch loses the log. Changes to the
// other fields of Owner do not affect it.
func OwnerFence(log cluster.LogID, epoch int32) kv.Cond {
	return kv.ValueLess(ownerKey(log), sortableEpoch(int64(epoch)+1))
}

func sortableEpoch(epoch int64) []byte { return fmt.Appendf(nil, "%010d ", epoch) }

func ownerKey(log cluster.LogID) string { return ownerPrefix + log.String() }

func parseOwnerKey(key string) (cluster.LogID, error) {
	topic, partition, _ := strings.Cut(strings.TrimPrefix(key, ownerPrefix), "/")
	id, idErr := kafka.ParseTopicID(topic)
	index, indexErr := strconv.ParseUint(partition, 10, 31)
	log := cluster.LogID{Topic: id, Partition: int32(index)}
	if idErr != nil || indexErr != nil || ownerKey(log) != key {
		return log, fmt.Errorf("%w: invalid log name", ErrFormat)
	}
	return log, nil
}

func (o Owner) encode() []byte { return append(sortableEpoch(int64(o.Epoch)), encode(o)...) }

func decodeOwner(e kv.Entry) (*Owner, error) {
	digits, rest, _ := bytes.Cut(e.Value, []byte(" "))
	epoch, err := strconv.ParseUint(string(digits), 10, 31)
	if err != nil || !bytes.HasPrefix(e.Value, sortableEpoch(int64(epoch))) {
		return nil, fmt.Errorf("%w: invalid epoch", ErrFormat)
	}
	o := &Owner{Epoch: int32(epoch), Modified: e.Modified}
	return o, decode(rest, o)
}

// Change replaces or deletes an owner key, if it is unchanged since Owner.Modified.
type Change struct {
	Log    cluster.LogID
	Owner  Owner
	Delete bool
	IfDead string // an incarnation that must no longer be registered, if not empty
}

// ErrConflict means that a change was based on outdated state, or that its writer has
// been fenced.
var ErrConflict = errors.New("ownership changed concurrently")

// BatchSize is the number of changes in one transaction, which compares the writer's
// fence and up to two keys per change.
const BatchSize = (kv.MaxOps - 1) / 2

// parallelTxns lets the transactions of a large failover share etcd's disk syncs.
const parallelTxns = 4

// Commit applies changes on behalf of an incarnation, in independent transactions. It
// returns the highest revision of those that succeeded, or zero, also with an error.
func Commit(ctx context.Context, store kv.Store, writer string, changes []Change) (last kv.Revision, err error) {
	batches := slices.Collect(slices.Chunk(changes, BatchSize))
	results := make([]kv.Result, len(batches))
	txns, ctx := errgroup.WithContext(ctx)
	txns.SetLimit(parallelTxns)
	for i, batch := range batches {
		txns.Go(func() (err error) {
			results[i], err = store.Txn(ctx, changeTxn(writer, batch))
			return err
		})
	}
	err = txns.Wait()
	for _, r := range results {
		if r.Succeeded {
			last = max(last, r.Revision)
		} else if err == nil {
			err = ErrConflict
		}
	}
	return last, err
}

func changeTxn(writer string, changes []Change) kv.Txn {
	t := kv.Txn{If: []kv.Cond{Fence(writer)}}
	dead := map[string]bool{}
	for _, c := range changes {
		key := ownerKey(c.Log)
		t.If = append(t.If, kv.ModifiedAt(key, c.Owner.Modified))
		if c.IfDead != "" && !dead[c.IfDead] {
			dead[c.IfDead] = true
			t.If = append(t.If, Dead(c.IfDead))
		}
		if c.Delete {
			t.Then = append(t.Then, kv.Delete(key))
		} else {
			t.Then = append(t.Then, kv.Put(key, c.Owner.encode()))
		}
	}
	return t
}
