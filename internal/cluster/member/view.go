package member

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"go.uber.org/zap"

	"kaasd/internal/cluster"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/kv"
)

// view is a state with the slices that requests would otherwise allocate.
type view struct {
	*registry.State
	ids      []kafka.BrokerID
	replicas map[kafka.BrokerID][]int32
	racks    cluster.LeaderRacks // nil if no broker has a rack
}

func newView(state *registry.State) *view {
	v := &view{State: state, replicas: make(map[kafka.BrokerID][]int32, len(state.Brokers))}
	for _, b := range state.Brokers {
		v.ids, v.replicas[b.ID] = append(v.ids, b.ID), []int32{int32(b.ID)}
		if b.Rack != "" {
			v.racks = v.leaderRack
		}
	}
	return v
}

func (v *view) leaderRack(topic kafka.TopicID, index int32) string {
	if b := v.Holder(v.Owners[cluster.LogID{Topic: topic, Partition: index}]); b != nil {
		return b.Rack
	}
	return ""
}

func (v *view) ledBy(leader kafka.BrokerID, epoch int32) cluster.Assignment {
	replicas := v.replicas[leader]
	return cluster.Assignment{Leader: leader, LeaderEpoch: epoch, Replicas: replicas, ISR: replicas}
}

// follow keeps the view current until ctx is canceled. It fails on a value that this
// release cannot read.
func (m *Member) follow(ctx context.Context) error {
	for {
		err := registry.Follow(ctx, m.opts.KV, m.State().Down, func(state *registry.State) {
			m.view.Store(newView(state))
			m.notify()
		})
		if errors.Is(err, registry.ErrFormat) {
			return err
		}
		if !ctxtime.Sleep(ctx, retryDelay) {
			return nil
		}
		m.retries.Warn("cannot follow the cluster state; reloading it", zap.Error(err))
	}
}

// notify wakes everything that waits for the view, the catalog or the session to change.
func (m *Member) notify() { close(*m.changed.Swap(new(make(chan struct{})))) }

// nextChange must be called before reading what may change.
func (m *Member) nextChange() <-chan struct{} { return *m.changed.Load() }

func (m *Member) await(ctx context.Context, done func(*registry.State) bool) error {
	for {
		changed := m.nextChange()
		if done(m.State()) {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (m *Member) awaitRevision(ctx context.Context, r kv.Revision) error {
	return m.await(ctx, func(state *registry.State) bool { return state.Revision >= r })
}

// State returns the brokers and owners as last reported by etcd.
func (m *Member) State() *registry.State { return m.view.Load().State }

// Identity returns the fixed properties of the cluster.
func (m *Member) Identity() registry.Identity { return m.opts.Identity }

// ID returns the cluster ID.
func (m *Member) ID() string { return m.opts.Identity.ID }

// Self returns the ID of this broker.
func (m *Member) Self() kafka.BrokerID { return m.opts.Self }

// Brokers returns the IDs of the live brokers in order. The slice must not be modified.
func (m *Member) Brokers() []kafka.BrokerID { return m.view.Load().ids }

// Endpoint returns a broker's address on the listener of local. The host is empty if the
// broker is gone or has no such listener.
func (m *Member) Endpoint(broker kafka.BrokerID, local cluster.Endpoint) cluster.Endpoint {
	if broker == m.opts.Self {
		return local
	}
	if b := m.State().Broker(broker); b != nil {
		for _, e := range b.Listeners {
			if e.Listener == local.Listener {
				return e
			}
		}
	}
	return cluster.Endpoint{Listener: local.Listener, Port: -1}
}

// Rack returns the rack of a broker. It is empty if the broker has none or is gone.
func (m *Member) Rack(broker kafka.BrokerID) string {
	if b := m.State().Broker(broker); b != nil {
		return b.Rack
	}
	return ""
}

// LeaderRacks returns a snapshot of the leaders' racks, or nil if no broker has a rack.
func (m *Member) LeaderRacks() cluster.LeaderRacks { return m.view.Load().racks }

// Controller returns the controller as the leader of the metadata log.
func (m *Member) Controller() cluster.Assignment {
	v := m.view.Load()
	if c := v.Controller(); c != nil {
		return v.ledBy(c.ID, int32(c.Created%math.MaxInt32))
	}
	return cluster.Assignment{Leader: cluster.NoBroker}
}

// Assignment returns the leader of a partition or of a coordinator's log. Without a
// leader, the replicas list the last or the next owner.
func (m *Member) Assignment(topic kafka.TopicID, index int32) cluster.Assignment {
	v := m.view.Load()
	o := m.ownerOf(v.State, cluster.LogID{Topic: topic, Partition: index})
	if o.Loaded && v.Holder(&o) != nil && m.trusts(&o) {
		return v.ledBy(o.Broker, o.Epoch)
	}
	a := cluster.Assignment{Leader: cluster.NoBroker, LeaderEpoch: o.Epoch}
	if o.Broker != cluster.NoBroker {
		a.Replicas = []int32{int32(o.Broker)}
	}
	return a
}

// trusts reports whether clients may be sent to a registered owner.
func (m *Member) trusts(o *registry.Owner) bool {
	if o.Broker == m.opts.Self {
		return m.Serving()
	}
	return m.suspectedAt(o.Incarnation).IsZero()
}

// Coordinator returns the leader of the log that holds a key.
func (m *Member) Coordinator(t cluster.CoordinatorType, key string) (kafka.BrokerID, error) {
	log := m.CoordinatorLog(t, key)
	leader := m.Assignment(log.Topic, log.Partition).Leader
	if leader == cluster.NoBroker {
		return leader, kafka.Errorf(kafka.CoordinatorNotAvailable, "the coordinator is moving to another broker")
	}
	return leader, nil
}

// shareGroup returns the group of the key "group:topicID:partition" (KIP-932).
func shareGroup(key string) string {
	for range 2 {
		key = key[:max(0, strings.LastIndexByte(key, ':'))]
	}
	return key
}

// Peer implements peer.Directory.
func (m *Member) Peer(id kafka.BrokerID) (address, fingerprint string, ok bool) {
	if b := m.State().Broker(id); b != nil {
		return b.PeerAddress, b.Fingerprint, true
	}
	return "", "", false
}

// IsMember implements peer.Directory.
func (m *Member) IsMember(fingerprint string) bool {
	return slices.ContainsFunc(m.State().Brokers, func(b *registry.Broker) bool { return b.Fingerprint == fingerprint })
}
