//go:build e2e

package apps

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

// pipeline is a consume-transform-produce application. For each record of "input" it
// writes a copy to "copies", keyed by the input offset, and a row to the compacted "table".
type pipeline struct {
	*cluster
	commits, aborts, zombies, restarts, throttles atomic.Int64
}

var _ kgo.HookBrokerThrottle = (*pipeline)(nil)

func (p *pipeline) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { p.throttles.Add(1) }

// row returns the table update for an input offset. Each key has four updates, so no
// later write hides a lost or resurrected key. Every second key ends with a tombstone.
func row(partition int32, offset int64) *kgo.Record {
	r := &kgo.Record{Topic: "table", Partition: partition, Key: fmt.Appendf(nil, "%d/%d", partition, offset/4)}
	if offset%8 != 7 {
		r.Value = fmt.Append(nil, offset)
	}
	return r
}

// newInstance returns an instance of a worker. Odd workers use protocol V1. The first
// two continue their transactions after a broker restart, and the others fail.
func (p *pipeline) newInstance(worker int) *kgo.GroupTransactSession {
	name := fmt.Sprint("worker", worker)
	options := p.options(kgo.ClientID("pipeline"), kgo.WithHooks(p), kgo.TransactionalID(name), kgo.InstanceID(name),
		kgo.ConsumerGroup("pipeline"), kgo.ConsumeTopics("input"), kgo.Balancers(kgo.RangeBalancer()), kgo.HeartbeatInterval(200*time.Millisecond))
	if worker%2 == 1 {
		options = append(options, kgo.MaxVersions(kversion.V3_7_0()))
	}
	if worker >= 2 {
		options = append(options, kgo.Dialer(dialOrFail))
	}
	s, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		panic(err) // the options are invalid
	}
	return s
}

// dialOrFail hides the type of its error, so that the client fails instead of retrying.
// With retries, franz-go 1.22 can hang with no request outstanding. Its source suggests
// that it skips a requeued batch when AddPartitionsToTxn fails.
func dialOrFail(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, errors.New(err.Error())
	}
	return conn, nil
}

// work runs a worker until ctx ends. It aborts some transactions, and in others
// becomes a zombie. After any error it starts a new instance, as a supervisor would.
func (p *pipeline) work(ctx context.Context, worker int) {
	s := p.newInstance(worker)
	for n := 0; ctx.Err() == nil; n++ {
		zombie, abort := n%23 == 2, n%5 == 1
		err := transform(ctx, s, zombie || abort)
		switch {
		case err != nil:
		case zombie:
			s = p.fence(ctx, s, worker)
		default:
			err = p.end(ctx, s, !abort)
		}
		if err != nil && ctx.Err() == nil {
			p.restarts.Add(1)
			s.Close()
			time.Sleep(50 * time.Millisecond)
			s = p.newInstance(worker)
		}
	}
	s.Close()
}

// transform begins a transaction and processes a few records. One that will not commit
// also overwrites old rows.
func transform(ctx context.Context, s *kgo.GroupTransactSession, willAbort bool) error {
	// Initializing aborts a predecessor's pending offsets, which would block the poll.
	if _, _, err := s.Client().ProducerID(ctx); err != nil {
		return err
	}
	if err := s.Begin(); err != nil {
		return err
	}
	fetches := s.PollRecords(ctx, 8)
	var out []*kgo.Record
	for _, in := range fetches.Records() {
		out = append(out, row(in.Partition, in.Offset),
			&kgo.Record{Topic: "copies", Partition: in.Partition, Key: fmt.Append(nil, in.Offset), Value: in.Value})
		if willAbort {
			old := row(rand.Int32N(pipelinePartitions), rand.Int64N(in.Offset+1))
			old.Value = []byte(aborted)
			out = append(out, old)
		}
	}
	return errors.Join(fetches.Err(), s.ProduceSync(ctx, out...).FirstErr())
}

func (p *pipeline) end(ctx context.Context, s *kgo.GroupTransactSession, commit bool) error {
	committed, err := s.End(ctx, kgo.TransactionEndTry(commit))
	if committed {
		p.commits.Add(1)
	} else if err == nil {
		p.aborts.Add(1)
	}
	return err
}

// fence starts and returns the successor of an instance that has a transaction open.
// The zombie then tries to write or to commit, without consulting its group.
func (p *pipeline) fence(ctx context.Context, zombie *kgo.GroupTransactSession, worker int) *kgo.GroupTransactSession {
	defer zombie.Close()
	successor := p.newInstance(worker)
	if _, _, err := successor.Client().ProducerID(ctx); err != nil {
		return successor
	}
	if p.zombies.Add(1)%2 == 0 {
		if zombie.ProduceSync(ctx, records("copies", "zombie", aborted)...).FirstErr() == nil {
			p.t.Errorf("a fenced instance of worker %d wrote a record", worker)
		}
	} else {
		// The readers check the outcome. The client reports success for an empty transaction.
		_ = zombie.Client().EndTransaction(ctx, kgo.TryCommit)
	}
	return successor
}
