//go:build !nocluster

package broker

import (
	"time"

	"kaasd/internal/cluster/member"
	"kaasd/internal/cluster/peer"
	"kaasd/internal/group/deadletter"
	groupremote "kaasd/internal/group/remote"
	"kaasd/internal/txn"
	txnremote "kaasd/internal/txn/remote"
)

// openClusterCoordinators creates the group and transaction shards of a cluster, and
// connects them to the other brokers. A shard is loaded when its log is acquired.
func (b *Broker) openClusterCoordinators(shards int, m *member.Member, node *peer.Node) {
	groups := b.groupOptions()
	groups.LeaderRacks = m.LeaderRacks
	groups.Lease, groups.Remote = m, groupremote.Router{Node: node, View: m, Metadata: b.metadata}
	groups.ClusterRetention = func() time.Duration { return b.metadata.Image().Broker.Groups.Retention }
	b.createGroups(shards, groups)
	b.groups.RegisterMetrics(b.reg, "group")
	groupremote.Server{Shards: b.groups, Offsets: b.partitionOffsets}.Register(node)

	b.producerIDs = txn.NewProducerIDs(b.metadata)
	transactions := b.transactionOptions(nil)
	transactions.Lease, transactions.Remote, transactions.Sync = m, txnremote.Router{Node: node, View: m}, false
	transactions.ClusterExpiration = func() time.Duration { return b.metadata.Image().Broker.Transactions.Expiration }
	b.transactions = txn.NewShards(shards, transactions, b.log)
	b.transactions.RegisterMetrics(b.reg, "transaction")
	txnremote.Server{Shards: b.transactions, Local: b.localParticipants(), Metadata: b.metadata, Lease: m, View: m}.Register(node)
}

func (c *clusterBackend) openDeadLetters() {
	peers := groupremote.LetterPeers{Node: c.peers}
	o := c.b.deadLetterOptions()
	o.Peers = peers
	o.WaitForCapacity = c.store.WaitForCapacity
	c.b.deadLetters = deadletter.NewWriter(o)
	peers.Serve(c.b.deadLetters)
}
