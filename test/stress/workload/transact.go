package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupPartition is where each transaction commits its ID as a group offset. Each also writes a record and a marker
// there, so that the log end stays ahead of the IDs: after a crash, a single node lowers offsets beyond it.
var groupPartition = partition{transactionalTopic, 0}

// transactor is a transactional producer. Its name is also its transactional ID and its
// group.
type transactor struct {
	*Workload
	name   string
	client *kgo.Client
	last   *transaction // nil before the first
}

// transact runs transactions until the workload finishes. After an error it starts a new
// client, as a supervisor would.
func (w *Workload) transact(ctx context.Context, name string, options ...kgo.Opt) {
	p := &transactor{Workload: w, name: name}
	for ; ctx.Err() == nil; time.Sleep(retryDelay) {
		p.client = w.connect(append(options, kgo.TransactionalID(name), kgo.TransactionTimeout(10*time.Minute))...)
		forgotten := w.forgotten.Load()
		err := p.run(ctx)
		p.client.Close()
		if err == nil {
			return
		}
		w.note(name, err)
		lostID := errors.Is(err, kerr.InvalidProducerIDMapping) && w.forgotten.Load() == forgotten
		if errors.Is(err, kerr.OutOfOrderSequenceNumber) || lostID || errors.Is(err, kerr.UnknownServerError) {
			w.fail(fmt.Errorf("%s: %w", name, err))
		}
	}
}

func (p *transactor) run(ctx context.Context) error {
	// Initializing ends the predecessor's transaction.
	if _, _, err := p.client.ProducerID(ctx); err != nil {
		return fmt.Errorf("initialize: %w", err)
	}
	for {
		if err := p.readGroupOffset(ctx); err != nil {
			return fmt.Errorf("fetch the offset: %w", err)
		}
		if p.finishing.Load() {
			return nil
		}
		if err := p.runTransaction(ctx); err != nil {
			return err
		}
	}
}

// runTransaction commits, or one time in four aborts, some records and an offset.
func (p *transactor) runTransaction(ctx context.Context) error {
	if err := p.client.BeginTransaction(); err != nil {
		return err
	}
	p.mu.Lock()
	p.last = &transaction{id: int64(len(p.transactions)), producer: p.name, outcome: aborted}
	p.transactions = append(p.transactions, p.last)
	p.mu.Unlock()

	var partitions []partition
	for range 3 {
		partitions = append(partitions,
			partition{transactionalTopic, rand.Int32N(partitionsPerTopic)}, partition{compactedTopic, rand.Int32N(partitionsPerTopic)})
	}
	partitions[0] = groupPartition
	if err := p.sendAll(ctx, p.client, p.name, partitions, p.last); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	if err := retry(func() error { return p.sendGroupOffset(ctx) }); err != nil {
		return fmt.Errorf("send the offset: %w", err)
	}
	if rand.N(4) == 0 {
		return p.client.EndTransaction(ctx, kgo.TryAbort)
	}
	p.last.outcome = unknown
	if err := p.client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	p.last.outcome = committed
	return nil
}

// sendGroupOffset uses raw requests, because the client commits only offsets that it has
// consumed.
func (p *transactor) sendGroupOffset(ctx context.Context) error {
	id, epoch, err := p.client.ProducerID(ctx)
	if err != nil {
		return err
	}
	if p.name == v1Producer {
		add := kmsg.AddOffsetsToTxnRequest{TransactionalID: p.name, ProducerID: id, ProducerEpoch: epoch, Group: p.name}
		resp, err := add.RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
	}
	commit := kmsg.TxnOffsetCommitRequest{
		TransactionalID: p.name, ProducerID: id, ProducerEpoch: epoch, Group: p.name, Generation: none,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{
			Topic: groupPartition.topic, TopicID: p.topicIDs[groupPartition.topic],
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: groupPartition.index, Offset: p.last.id, LeaderEpoch: none}},
		}},
	}
	resp, err := commit.RequestWith(ctx, p.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// readGroupOffset records the stable offset that the last transaction left.
func (p *transactor) readGroupOffset(ctx context.Context) error {
	if p.last == nil {
		return nil
	}
	return retry(func() error {
		resp, err := (&kmsg.OffsetFetchRequest{RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{
			Group: p.name, MemberEpoch: none,
			Topics: []kmsg.OffsetFetchRequestGroupTopic{{
				Topic: groupPartition.topic, TopicID: p.topicIDs[groupPartition.topic], Partitions: []int32{groupPartition.index},
			}},
		}}}).RequestWith(ctx, p.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Groups[0].ErrorCode); err != nil {
			return err
		}
		fetched := resp.Groups[0].Topics[0].Partitions[0]
		p.last.groupOffset = fetched.Offset
		return kerr.ErrorForCode(fetched.ErrorCode)
	})
}

// retry repeats a request for some seconds while its error code is retriable.
func retry(request func() error) error {
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(produceInterval) {
		err := request()
		if !kerr.IsRetriable(err) && !errors.Is(err, kerr.ConcurrentTransactions) || time.Now().After(deadline) {
			return err
		}
	}
}
