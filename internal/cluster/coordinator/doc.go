// Package coordinator holds what the group and transaction coordinators share: the
// set of shards that a broker has loaded, and the lease under which it serves them.
//
// A key belongs to the shard cluster.ShardOf(key), each shard has one log, and the
// owner of that log is the key's coordinator. A single node has one shard and a
// Permanent lease.
package coordinator
