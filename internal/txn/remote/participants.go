package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

// participants implements txn.Participants for the coordinator of one shard.
type participants struct {
	Router
	shard int32
}

// Participants implements txn.Remote.
func (r Router) Participants(shard int32) txn.Participants { return participants{r, shard} }

// Prepare implements txn.Participants.
func (p participants) Prepare(ctx context.Context, producerID int64, all []txn.Participant) ([]int64, error) {
	ends := make([]int64, len(all))
	err := p.callOwners(ctx, all, func(ctx context.Context, broker kafka.BrokerID, indexes []int) error {
		got, err := prepareMethod.Call(ctx, p.Node, broker, prepareRequest{producerID, pick(all, indexes)})
		if err != nil {
			return err
		}
		if len(got) != len(indexes) {
			return fmt.Errorf("broker %d returned %d offsets for %d participants", broker, len(got), len(indexes))
		}
		for i, index := range indexes {
			ends[index] = got[i]
		}
		return nil
	})
	return ends, err
}

// HasOpenTxn implements txn.Participants.
func (p participants) HasOpenTxn(ctx context.Context, producerID int64, all []txn.Participant) (bool, error) {
	var found atomic.Bool
	err := p.callOwners(ctx, all, func(ctx context.Context, broker kafka.BrokerID, indexes []int) error {
		open, err := openMethod.Call(ctx, p.Node, broker, prepareRequest{producerID, pick(all, indexes)})
		if open {
			found.Store(true)
		}
		return err
	})
	return found.Load(), err
}

// WriteMarkers implements txn.Participants.
func (p participants) WriteMarkers(ctx context.Context, d txn.Decision, coordinatorEpoch int32) error {
	return p.callOwners(ctx, participantsOf(d), func(ctx context.Context, broker kafka.BrokerID, indexes []int) error {
		req := markersRequest{Decision: d, Shard: p.shard, CoordinatorEpoch: coordinatorEpoch}
		req.Decision.Targets = pick(d.Targets, indexes)
		_, err := markersMethod.Call(ctx, p.Node, broker, req)
		return err
	})
}

// Sync implements txn.Participants. The other calls wait for their commits, which in a
// cluster are durable.
func (participants) Sync(context.Context, []txn.Participant) error { return nil }

// callOwners calls the owners of all participants in parallel, each with the indexes of
// its own. A retry covers only the failed calls, and looks their owners up again.
func (r Router) callOwners(ctx context.Context, all []txn.Participant, call func(context.Context, kafka.BrokerID, []int) error) error {
	done := make([]bool, len(all))
	return retry(ctx, func(ctx context.Context) error {
		byOwner := map[kafka.BrokerID][]int{}
		for i, p := range all {
			if !done[i] {
				owner := r.owner(p)
				byOwner[owner] = append(byOwner[owner], i)
			}
		}
		errs := make([]error, len(all))
		var wg sync.WaitGroup
		for owner, indexes := range byOwner {
			wg.Go(func() {
				err := call(ctx, owner, indexes)
				errs[indexes[0]] = err
				for _, i := range indexes {
					done[i] = err == nil
				}
			})
		}
		wg.Wait()
		return errors.Join(errs...)
	})
}

func participantsOf(d txn.Decision) []txn.Participant {
	all := make([]txn.Participant, len(d.Targets))
	for i, t := range d.Targets {
		all[i] = t.Participant
	}
	return all
}

func pick[T any](all []T, indexes []int) []T {
	picked := make([]T, len(indexes))
	for i, index := range indexes {
		picked[i] = all[index]
	}
	return picked
}
