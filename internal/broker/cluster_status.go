//go:build !nocluster

package broker

import (
	"errors"
	"iter"
	"net"
	"strconv"

	"kaasd/internal/admin"
	"kaasd/internal/cluster"
	"kaasd/internal/cluster/peercheck"
	"kaasd/internal/cluster/registry"
	"kaasd/internal/group"
	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

// clusterStatus uses only local state, so that it works while etcd is down.
func (b *Broker) clusterStatus() (admin.Cluster, iter.Seq[admin.Log], error) {
	if !b.cfg.Cluster.Enabled() {
		return admin.Cluster{}, nil, admin.ErrSingleNode
	}
	if !b.opened.Load() {
		return admin.Cluster{}, nil, errors.New("the broker is still connecting to the cluster")
	}
	m := b.Member()
	state := m.State()
	c := admin.Cluster{ClusterID: m.ID(), NodeID: int32(m.Self()), Serving: m.Serving(), Brokers: brokerStatuses(state)}
	backend := b.backend.(*clusterBackend)
	c.Differences = differenceStatuses(backend.checks.Differences())
	c.FastCommits = backend.fast.status()
	return c, b.logStatuses(state, int32(m.Identity().Shards)), nil
}

func differenceStatuses(differences []peercheck.Difference) []admin.Difference {
	all := make([]admin.Difference, len(differences))
	for i, d := range differences {
		all[i] = admin.Difference{Subject: d.Subject, Brokers: d.Brokers, Since: d.Since.UTC(), Advice: d.Advice}
	}
	return all
}

func brokerStatuses(state *registry.State) []admin.ClusterBroker {
	all, controller := make([]admin.ClusterBroker, len(state.Brokers)), state.Controller()
	for i, r := range state.Brokers {
		all[i] = admin.ClusterBroker{
			ID: int32(r.ID), Rack: r.Rack, Controller: r == controller, Leaving: r.Leaving,
			Version: r.Release, Started: r.Started, PeerAddress: r.PeerAddress,
		}
		for _, l := range r.Listeners {
			all[i].Listeners = append(all[i].Listeners, l.Listener+"://"+net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
		}
	}
	return all
}

// logStatuses yields the partitions by topic name, and then the coordinator shards.
func (b *Broker) logStatuses(state *registry.State, shards int32) iter.Seq[admin.Log] {
	type topic struct {
		name       string
		id         kafka.TopicID
		partitions int32
	}
	var topics []topic
	for _, t := range b.metadata.Image().Topics() {
		topics = append(topics, topic{t.Name, t.ID, t.Partitions})
	}
	topics = append(topics, topic{"(groups)", group.LogID, shards}, topic{"(transactions)", txn.LogID, shards})
	return func(yield func(admin.Log) bool) {
		for _, t := range topics {
			for index := range t.partitions {
				l := ownership(state, state.Owners[cluster.LogID{Topic: t.id, Partition: index}])
				l.Topic, l.Partition, l.Shard = t.name, index, t.id == group.LogID || t.id == txn.LogID
				if !yield(l) {
					return
				}
			}
		}
	}
}

func ownership(state *registry.State, o *registry.Owner) admin.Log {
	if o == nil {
		return admin.Log{State: admin.LogOffline}
	}
	l := admin.Log{State: admin.LogOnline, Owner: optionalID(o.Broker), Epoch: o.Epoch, PinnedTo: optionalID(o.Pin)}
	switch {
	case state.Holder(o) == nil:
		l.State, l.Owner = admin.LogOffline, nil
	case !o.Loaded:
		l.State = admin.LogLoading
	case o.Target != cluster.NoBroker:
		l.State, l.MovingTo = admin.LogMoving, optionalID(o.Target)
	}
	return l
}

func optionalID(id kafka.BrokerID) *int32 {
	if id == cluster.NoBroker {
		return nil
	}
	return new(int32(id))
}
