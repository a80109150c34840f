package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/sync/semaphore"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/ctxtime"
	"kaasd/internal/storage/kv"
)

// startTimeout limits how long a broker stays registered without starting to work.
const startTimeout = 10 * time.Second

// stayAfterHandover lets the responses that name the new leaders reach their clients, along with
// those to the requests that were on their way.
const stayAfterHandover = time.Second

var errUnregistered = errors.New("the broker is not registered in etcd")

// session is one incarnation of the broker.
type session struct {
	*Member
	incarnation string
	leaseID     kv.Lease

	ctx    context.Context // ends with the session
	cancel context.CancelCauseFunc
	tasks  sync.WaitGroup
	begun  bool // Logs.Begin was called

	granted  time.Time    // no later than the start of the lease
	validFor atomic.Int64 // time.Duration from granted in which the lease cannot expire
	leaving  atomic.Bool
	stuck    atomic.Bool // a log has been loading or releasing for more than a lease
	stopped  sync.Map    // the time.Time of Session.Stopping, by the cluster.LogID of an owned log

	reads      atomic.Uint64       // number of confirming reads started
	confirming *semaphore.Weighted // held during such a read; guards confirmed
	confirmed  uint64              // number of the last successful one
}

func newSession(m *Member, lease kv.Lease, granted time.Time) *session {
	s := &session{Member: m, incarnation: registry.NewToken(), leaseID: lease, granted: granted, confirming: semaphore.NewWeighted(1)}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.extend(granted)
	return s
}

// start registers the broker and starts the session's tasks.
func (s *session) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	s.tasks.Go(s.renewLease)
	s.tasks.Go(s.deleteChallenges)
	revision, err := registry.Register(ctx, s.opts.KV, s.opts.Identity, s.describe(), s.leaseID)
	if err != nil {
		return err
	}
	if err := s.awaitRevision(ctx, revision); err != nil {
		return fmt.Errorf("wait for the registration: %w", err)
	}
	s.begun = true
	fenced := func() { s.cancel(errUnregistered) }
	session := Session{Incarnation: s.incarnation, Fence: s.fence(), Serving: s.valid, Fenced: fenced, Stopping: s.noteStopping}
	if err := s.opts.Logs.Begin(ctx, session); err != nil {
		return err
	}
	s.tasks.Go(func() { s.reconcile(s.syncRegistration) })
	s.tasks.Go(func() { s.reconcile(newOwner(s).step) })
	s.tasks.Go(s.watchPeers)
	s.tasks.Go(s.control)
	s.tasks.Go(s.monitorStore)
	s.tasks.Go(s.monitorSelf)
	return nil
}

func (s *session) fence() kv.Cond { return registry.Fence(s.incarnation) }

func (s *session) describe() *registry.Broker {
	b := s.opts.Describe()
	b.ID, b.Incarnation, b.Leaving = s.opts.Self, s.incarnation, s.leaving.Load()
	return &b
}

// is reports whether b is the registration of this session. b may be nil.
func (s *session) is(b *registry.Broker) bool { return b != nil && b.Incarnation == s.incarnation }

// reconcile calls step after each change, after a failure, and once per heartbeat, until
// the session ends.
func (s *session) reconcile(step func(*registry.State) error) {
	for s.ctx.Err() == nil {
		changed, state, wait := s.nextChange(), s.State(), s.opts.heartbeat()
		if err := step(state); err != nil {
			wait = retryDelay
			if !errors.Is(err, registry.ErrConflict) && s.ctx.Err() == nil {
				s.retries.Warn("cannot update the cluster state; retrying", zap.Error(err))
			}
		}
		// A step scans all logs, so a larger cluster collects more changes per step.
		ctxtime.Sleep(s.ctx, time.Duration(len(state.Owners))*time.Microsecond)
		select {
		case <-changed:
		case <-time.After(wait):
		case <-s.ctx.Done():
		}
	}
}

// commit applies changes and waits until the view includes them.
func (s *session) commit(ctx context.Context, changes []registry.Change) error {
	revision, err := registry.Commit(ctx, s.opts.KV, s.incarnation, changes)
	return errors.Join(err, s.awaitRevision(ctx, revision))
}

// syncRegistration publishes changes to the registration, and ends the session if it is
// gone.
func (s *session) syncRegistration(state *registry.State) error {
	stored, want := state.Broker(s.opts.Self), s.describe()
	if !s.is(stored) {
		s.cancel(errUnregistered)
		return nil
	}
	if stored.Leaving == want.Leaving && slices.Equal(stored.Listeners, want.Listeners) {
		return nil
	}
	want.Modified = stored.Modified
	return registry.UpdateBroker(s.ctx, s.opts.KV, want, s.leaseID)
}

// leave hands all logs over. Those that remain after LeaveTimeout fail over instead.
func (s *session) leave() {
	if !s.valid() || s.opts.SelfCheck() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.opts.LeaveTimeout)
	defer cancel()
	logs := s.owned(s.State())
	s.log.Info("handing logs over before shutdown", zap.Int("logs", len(logs)))
	s.leaving.Store(true)
	s.notify()
	if s.await(ctx, func(state *registry.State) bool { return !state.Accepts(s.opts.Self) && len(s.owned(state)) == 0 }) != nil {
		s.log.Warn("handover did not complete; other brokers take over the remaining logs", zap.Int("logs", len(s.owned(s.State()))))
		return
	}
	if len(logs) == 0 {
		return
	}
	s.AwaitMoves(ctx, logs)
	ctx, cancel = context.WithTimeout(ctx, stayAfterHandover)
	defer cancel()
	_ = s.await(ctx, allLeaving)
}

func (s *session) owned(state *registry.State) []cluster.LogID { return ownedBy(state, s.incarnation) }

func ownedBy(state *registry.State, incarnation string) []cluster.LogID {
	var logs []cluster.LogID
	for log, o := range state.Owners {
		if o.Incarnation == incarnation {
			logs = append(logs, log)
		}
	}
	return logs
}
