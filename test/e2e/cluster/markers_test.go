//go:build e2e

package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// killBetweenMarkers kills a coordinator when one partition has its commit marker, along
// with the leader that has not stored the other. The producer is gone too, so only the
// next coordinator can finish the commit.
func killBetweenMarkers(s *scenario) {
	ctx, cancel := context.WithTimeout(s.t.Context(), harness.Timeout)
	defer cancel()
	id := rand.Text()
	producer := s.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RetryTimeout(harness.Timeout), kgo.RequestRetries(1000))
	defer producer.Close()
	var written []*kgo.Record
	for partition := range int32(brokers) {
		written = append(written, &kgo.Record{Topic: probeTopic, Partition: partition, Value: []byte(id)})
	}
	s.must(producer.BeginTransaction())
	s.must(producer.ProduceSync(ctx, written...).FirstErr())

	var found kadm.FindCoordinatorResponse
	s.eventually(func() error {
		found = kadm.NewClient(producer).FindTxnCoordinators(ctx, id)[id]
		return found.Err
	})
	coordinator := s.Node(found.NodeID)
	quick, slow := s.except(coordinator)[0], s.except(coordinator)[1]
	marked := written[s.probeOn(quick).partition]
	uploads := holdRequests(isWALUploadOf(""), slow)
	defer uploads.release()
	go producer.EndTransaction(ctx, kgo.TryCommit)
	s.atLeader(probeTopic, marked.Partition, func(p probe) error {
		fetched, err := p.fetch(marked.Offset)
		if err == nil && fetched.LastStableOffset <= marked.Offset {
			return errors.New("the first marker is not committed")
		}
		return err
	})
	slow.Pause() // it must not take over from the coordinator
	coordinator.Kill()
	slow.Kill()
	producer.Close()
	uploads.release()

	for _, r := range written {
		s.must(s.readCommitted(ctx, r))
	}
	s.must(s.Start())
}

// readCommitted waits until a read_committed consumer receives a record that was produced.
func (s *scenario) readCommitted(ctx context.Context, want *kgo.Record) error {
	start := map[string]map[int32]kgo.Offset{want.Topic: {want.Partition: kgo.NewOffset().At(want.Offset)}}
	consumer := s.connect(kgo.ConsumePartitions(start), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	for ctx.Err() == nil {
		for got := range consumer.PollFetches(ctx).RecordsAll() {
			if got.Offset == want.Offset && string(got.Value) == string(want.Value) {
				return nil
			}
		}
	}
	return fmt.Errorf("offset %d of %s-%d is not committed", want.Offset, want.Topic, want.Partition)
}
