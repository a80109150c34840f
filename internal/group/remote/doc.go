// Package remote connects group coordinators and partition leaders across the brokers
// of a cluster. Coordinators ask leaders for log offsets, to compute lag. Leaders
// relay the steps of a share fetch to the coordinator.
//
// # Share groups
//
// There is no share coordinator. Sessions, locks and delivery state stay with the
// group, in the same form as on a single node. The leader reads the log and enforces
// the quotas, and sends only offsets and batch sizes.
//
// Calls are not repeated. If one fails, the client gets SHARE_SESSION_NOT_FOUND and
// opens its session again. Its acknowledgements may or may not have been applied, and
// records that it did not receive become available when their locks expire.
package remote
