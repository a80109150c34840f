package txn

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/sorted"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
	"kaasd/internal/tenant"
)

// Coordinator manages the transactional IDs stored in one log. It is safe for
// concurrent use. Any request can fail with CoordinatorNotAvailable, or with
// ConcurrentTransactions while markers cannot be written. Clients retry both.
type Coordinator struct {
	opts   Options
	log    storage.Log
	logger *zap.Logger
	shard  atomic.Pointer[shard] // never nil; replaced after a failure
}

// Open loads the log and, on a single node, tries once to write the missing markers
// of its decisions. The caller must then call Run or Close.
func Open(ctx context.Context, log storage.Log, o Options, logger *zap.Logger) (*Coordinator, error) {
	c := &Coordinator{opts: o, log: log, logger: logger.Named("txn")}
	if err := c.load(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// Close fails waiting requests and releases the coordinator's memory. The log can
// then be opened again. To close a running coordinator, cancel the context of Run.
func (c *Coordinator) Close() { c.shard.Load().close() }

// recordOverhead is the approximate size of the batch and record headers.
const recordOverhead = 70

// load replays the log into a new shard and makes it the current one.
func (c *Coordinator) load(ctx context.Context) error {
	s := &shard{
		opts: &c.opts, logger: c.logger, epoch: c.log.Offsets().Epoch, errStopped: errUnavailable,
		entries: map[string]*entry{}, unsettled: map[*entry]struct{}{},
		log: statelog.New(c.log, statelog.Options{Name: "transaction log", RecordOverhead: recordOverhead, Slack: c.opts.SnapshotSlack}),
	}
	s.ctx, s.stop = context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, s.stop)()
	_, err := s.log.Replay(ctx, s.replay)
	s.ids = sorted.NewNames(maps.Keys(s.entries)) // much faster than adding each
	s.replayed = true
	if err == nil {
		err = s.sync() // a killed process can leave a decision that is readable but not durable
	}
	if err != nil {
		s.close()
		return fmt.Errorf("read the transaction log: %w", err)
	}
	if c.opts.Remote == nil { // in a cluster, an unavailable broker must not delay the whole shard
		s.withdrawUnused()
		s.settleAll()
	}
	c.opts.idle.add(s)
	c.shard.Store(s)
	return nil
}

func (s *shard) replay(r record.Record) error {
	u, err := decodeUpdate(r.Value)
	if err != nil {
		return err
	}
	e := s.find(string(r.Key), true)
	s.apply(e, u)
	if !e.state.exists() {
		s.remove(e)
	}
	return nil
}

// Init handles InitProducerId. It fences the ID's producer, aborts its open
// transaction and returns the new producer. from is the caller's identity so far,
// or kafka.NoProducer.
func (c *Coordinator) Init(
	ctx context.Context, now time.Time, id string, from kafka.Producer, timeoutMs int32, client tenant.Owner,
) (next kafka.Producer, err error) {
	s := c.shard.Load()
	err = s.serve(ctx, id, true, func(e *entry) error {
		if limit := c.opts.MaxTimeout.Milliseconds(); timeoutMs <= 0 || int64(timeoutMs) > limit {
			return kafka.Errorf(kafka.InvalidTransactionTimeout,
				"transaction timeout of %d ms must be between 1 and transaction.max.timeout.ms=%d", timeoutMs, limit)
		}
		retry, err := e.state.checkInit(from)
		if err != nil {
			return err
		}
		if err := s.catchUp(now, e); err != nil {
			return err
		}
		s.claim(e, client)
		if !e.state.exists() {
			if err := s.reserveID(now, e, client); err != nil {
				return err
			}
		}
		next, err = s.nextProducer(e, !retry)
		if err != nil {
			return err
		}
		return s.decide(now, e, e.state.initialized(now, from, next, timeoutMs), c.opts.Metrics.fenced)
	})
	if err != nil {
		return kafka.NoProducer, err
	}
	return next, nil
}

// Delete aborts the ID's open transaction and forgets the ID, as if it had expired.
func (c *Coordinator) Delete(ctx context.Context, now time.Time, id string) error {
	s := c.shard.Load()
	return s.serve(ctx, id, false, func(e *entry) error {
		if e.state.Status == Ongoing {
			next, err := s.nextProducer(e, true)
			if err != nil {
				return err
			}
			fenced := e.state.initialized(now, kafka.NoProducer, next, e.state.TimeoutMs)
			if err := s.decide(now, e, fenced, c.opts.Metrics.fenced); err != nil {
				return err
			}
		}
		// Without its ID, a decision that lacks a marker would block readers forever.
		if err := s.settle(now, e); err != nil {
			return err
		}
		if err := s.write(now, e, &update{State: newState()}); err != nil {
			return err
		}
		// A power failure must not bring the ID back.
		return s.sync()
	})
}

// JoinRequest names participants that a producer is about to write to.
type JoinRequest struct {
	ID           string
	Producer     kafka.Producer
	Participants []Participant
	VerifyOnly   bool
	Client       tenant.Owner // adopts an ID that has no owner
}

// Join is Add or Verify. It returns one error, or nil, for each participant.
func (c *Coordinator) Join(ctx context.Context, now time.Time, r JoinRequest) []error {
	if r.VerifyOnly {
		return c.Verify(ctx, now, r.ID, r.Producer, r.Participants)
	}
	return slices.Repeat([]error{c.Add(ctx, now, r.ID, r.Producer, r.Participants, r.Client)}, len(r.Participants))
}

// Add adds participants to the producer's transaction, and begins one if necessary.
func (c *Coordinator) Add(ctx context.Context, now time.Time, id string, p kafka.Producer, participants []Participant, client tenant.Owner) error {
	s := c.shard.Load()
	return s.asProducer(ctx, now, id, p, func(e *entry) error {
		var added participantSet
		for _, one := range participants {
			if !e.participants.members[one] {
				added.add(one)
			}
		}
		if len(added.list) == 0 && !e.state.Presumed {
			return nil
		}
		s.claim(e, client)
		if err := s.reserve(now, e, client, tenant.Transactions, added.bytes); err != nil {
			return err
		}
		err := s.register(now, e, added.list)
		if err != nil {
			e.holding.Add(tenant.Transactions, -added.bytes)
		}
		return err
	})
}

// Verify returns one result for each participant, which is nil if it is part of
// the producer's open transaction.
func (c *Coordinator) Verify(ctx context.Context, now time.Time, id string, p kafka.Producer, participants []Participant) []error {
	results := make([]error, len(participants))
	err := c.shard.Load().asProducer(ctx, now, id, p, func(e *entry) error {
		for i, one := range participants {
			if !e.participants.members[one] {
				results[i] = errNotAdded
			}
		}
		return nil
	})
	if err != nil {
		for i := range results {
			results[i] = err
		}
	}
	return results
}

// asProducer runs f if p may write. It then waits for the ID's records without
// the semaphore, so that concurrent registrations share a commit.
func (s *shard) asProducer(ctx context.Context, now time.Time, id string, p kafka.Producer, f func(*entry) error) error {
	var next int64
	err := s.serve(ctx, id, false, func(e *entry) error {
		if err := e.state.checkProducer(p); err != nil {
			return err
		}
		if err := s.catchUp(now, e); err != nil {
			return err
		}
		err := f(e)
		next = e.next
		return err
	})
	if err != nil {
		return err
	}
	return s.wait(next)
}

// End handles EndTxn and returns the producer for the next transaction. Unless a
// participant is unavailable, the outcome is visible to readers when End returns.
func (c *Coordinator) End(ctx context.Context, now time.Time, id string, r EndRequest) (next kafka.Producer, err error) {
	s := c.shard.Load()
	err = s.serve(ctx, id, false, func(e *entry) error {
		retry, err := e.state.checkEnd(r)
		if err != nil {
			return err
		}
		if retry {
			s.noteRetry(now, e)
			next = e.state.Producer
			return nil
		}
		next, err = s.nextProducer(e, r.BumpEpoch)
		if err != nil {
			return err
		}
		result := c.opts.Metrics.aborted
		if r.Commit {
			result = c.opts.Metrics.committed
		}
		return s.decide(now, e, e.state.ended(now, r.Commit, next), result)
	})
	if err != nil {
		return kafka.NoProducer, err
	}
	return next, nil
}

// nextProducer returns the ID's current producer or, with bump, its successor.
func (s *shard) nextProducer(e *entry, bump bool) (kafka.Producer, error) {
	if !bump {
		return e.state.Producer, nil
	}
	if next, ok := e.state.bumped(); ok {
		return next, nil
	}
	return s.newProducer()
}

func (s *shard) newProducer() (kafka.Producer, error) {
	id, err := s.opts.NewProducerID(s.ctx)
	if err != nil {
		return kafka.NoProducer, unavailable(err)
	}
	return kafka.Producer{ID: id}, nil
}
