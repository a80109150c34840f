package local

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/tenant"
	"kaasd/internal/txn"
)

// importShard copies the records of one key to a new log.
func (n *node) importShard(tp kafka.TopicPartition, id kafka.TopicID, key string, convert func(k, v []byte, end int64) (string, []byte, error)) storage.Log {
	groupLog, _ := n.stored.Lookup(group.LogPartition, group.LogID)
	from, _ := n.stored.Lookup(tp, id)
	tp.Partition++
	to := must(n.stored.Open(tp, id, group.LogConfig(storage.FlushOS)))
	must(statelog.New(from, statelog.Options{}).Replay(n.t.Context(), func(r record.Record) error {
		owner, value, err := convert(r.Key, r.Value, groupLog.Offsets().End)
		if err == nil && owner == key {
			_, err = to.Append(record.NewBuilder(record.None).Add(0, r.Key, value).Batch(), time.Now())
		}
		return err
	}))
	return to
}

// The new group log is shorter than the offsets that the old one has stored.
func TestImportedTransactionsEndTheirOwnOffsets(t *testing.T) {
	for _, decided := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n, ctx := newNode(t), t.Context()
			topics := []group.Topic{{ID: topicID, Partitions: []group.Partition{{Offset: 7}}}}
			request := &group.CommitRequest{Generation: -1, Topics: topics}
			for range 20 {
				n.want(n.groups.Commit(ctx, time.Now(), "other", request), kafka.NoError)
			}
			n.want(n.end(false), kafka.NoError)
			n.want(n.groups.CommitPending(ctx, time.Now(), "g", n.producer, request, func() error {
				return n.coordinator.Add(ctx, time.Now(), "tx", n.producer, participants, tenant.Owner{})
			}), kafka.NoError)
			if decided {
				n.fail(group.LogPartition, group.LogID, storagetest.FailLost)
				n.want(n.end(true), kafka.NoError)
			}

			n.groups = must(group.Open(ctx, n.importShard(group.LogPartition, group.LogID, "g", group.ImportRecord), group.DefaultOptions(), zap.NewNop()))
			o := txn.DefaultOptions()
			o.Participants, o.NewProducerID = n.Participants, txn.NewProducerIDs(n.meta).Next
			n.coordinator = must(txn.Open(ctx, n.importShard(txn.LogPartition, txn.LogID, "tx", txn.ImportRecord), o, zap.NewNop()))
			n.want(n.end(true), kafka.NoError)
			n.want(n.groups.FetchOffsets(ctx, "g", topics), kafka.NoError)
			if got := topics[0].Partitions[0]; got.Offset != 7 || got.Unstable {
				t.Errorf("decided=%t: got %+v, want the stable offset 7", decided, got)
			}
		})
	}
}
