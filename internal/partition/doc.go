// Package partition connects the topics in the metadata to their logs.
//
// A Manager opens, reconfigures and deletes logs as the metadata changes. A
// Partition validates and appends produced batches, and serves reads and offset
// lookups. Authorization, quotas and protocol versions are left to the caller.
//
// In a cluster the store holds only the logs that this broker leads. A Partition is
// then valid for one leader epoch, and Manager.Evict discards it.
//
// An appended batch may be acknowledged only after it is committed. Callers
// append to all partitions of a request, collect the results in Commits, and
// then wait once. They never depend on the flush mode.
//
// Each topic has a tenant.Holding. The Manager counts its partitions, and its logs count
// their bytes and producers. A Partition rejects a batch that exceeds the tenant's limits.
//
// # Total retention
//
// A stored tenant, or a broker without any, can keep a total size. Each second, a round does this:
//
//  1. It measures the partitions that each total covers in the current metadata.
//  2. In a cluster, it adds the sizes that other brokers have measured within the last 10 s. A
//     partition counts once, and one that nobody reports counts as empty. Counting less only
//     raises the shares of the others.
//  3. It divides each total among its topics, and each topic's share among its partitions, by
//     max-min fairness. A share is what its log would get if it grew without end, so growth since
//     step 1 cuts no log below what is fair.
//  4. It shrinks each log that was above its share. Just before a log deletes, it checks that the
//     total is unchanged and still covers all topics of step 1. No share outlives its round.
//
// # Locks
//
// Lock order: the metadata commit lock, Manager.mu, and then holdings.mu or the locks of
// the store.
package partition
