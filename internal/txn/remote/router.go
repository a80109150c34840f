package remote

import (
	"context"
	"errors"
	"slices"
	"time"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

const (
	// callTimeout bounds an operation, including its retries.
	callTimeout = 5 * time.Second
	// noteTimeout bounds a call that only improves a log message.
	noteTimeout = 250 * time.Millisecond

	// Backoff while a log moves to another broker.
	minRetryDelay = 10 * time.Millisecond
	maxRetryDelay = 250 * time.Millisecond
)

// Router implements txn.Remote with calls between brokers.
type Router struct {
	Node *peer.Node
	View coordinator.View
}

var _ txn.Remote = Router{}

// Join implements txn.Remote.
func (r Router) Join(ctx context.Context, req txn.JoinRequest) []error {
	var results []peer.Result
	err := retry(ctx, func(ctx context.Context) (err error) {
		results, err = joinMethod.Call(ctx, r.Node, r.coordinator(cluster.TransactionCoordinator, req.ID), req)
		return err
	})
	if err != nil || len(results) != len(req.Participants) {
		// NotCoordinator would wrongly refer to the broker that the client called.
		return slices.Repeat([]error{kafka.Hide(kafka.CoordinatorNotAvailable, err)}, len(req.Participants))
	}
	errs := make([]error, len(results))
	for i, result := range results {
		errs[i] = result.Err()
	}
	return errs
}

// NoteThrottle implements txn.Remote.
func (r Router) NoteThrottle(id, entity string, d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), noteTimeout)
	defer cancel()
	_, _ = throttleMethod.Call(ctx, r.Node, r.coordinator(cluster.TransactionCoordinator, id), throttleRequest{id, entity, d})
}

// owner returns the broker to call about a participant. If there is none, this broker
// finds out whether the participant is unavailable or deleted.
func (r Router) owner(p txn.Participant) kafka.BrokerID {
	if p.IsGroup() {
		return r.coordinator(cluster.GroupCoordinator, p.Group)
	}
	if leader := r.View.Assignment(p.Topic, p.Partition).Leader; leader >= 0 {
		return leader
	}
	return r.Node.Self()
}

func (r Router) coordinator(t cluster.CoordinatorType, key string) kafka.BrokerID {
	if id, err := r.View.Coordinator(t, key); err == nil {
		return id
	}
	return r.Node.Self()
}

// retry repeats attempt while a log may be moving, which hides a handover from clients.
func retry(ctx context.Context, attempt func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for delay := minRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		err := attempt(ctx)
		if !isMoving(err) {
			return err
		}
		if !ctxtime.Sleep(ctx, delay) {
			return err
		}
	}
}

func isMoving(err error) bool {
	switch kafka.CodeOf(err) {
	case kafka.NotLeaderOrFollower, kafka.NotCoordinator, kafka.CoordinatorLoadInProgress, kafka.CoordinatorNotAvailable:
		return true
	default:
		return errors.Is(err, peer.ErrUnavailable)
	}
}
