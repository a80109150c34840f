// Package metadata stores every administrative change: topics, topic, group and broker
// configs, quota overrides, SCRAM credentials, delegation tokens, ACLs and reserved
// producer IDs. It also defines the tables of Kafka configs (config.go).
//
// Changes are appended to the metadata log, one batch per commit and one record
// per change:
//
//	key    change kind, such as TopicCreated
//	value  the change as a JSON object
//
// An Image is the immutable result of applying the log. Readers get it from
// Store.Image without locking. A commit copies only what it modifies, and parses
// configs once so that the data path does not have to.
//
// # Guarantees
//
//  1. Commits are serialized. Each is planned on the previous commit's image.
//  2. A commit is atomic. An invalid change or a failed append changes nothing.
//  3. Before a commit returns, its batch is fsynced, its image is published and
//     all subscribers have run.
//  4. After a failed fsync the outcome is unknown, so the store rejects all
//     changes until it is reopened.
//
// Open skips and logs records of unknown kinds, so it can read a newer version's
// log. An invalid record of a known kind is an error, because guessing could
// lose or resurrect a topic. Memory budgets apply to new changes, not to replay.
//
// # Snapshots
//
// When the log exceeds twice the last snapshot plus 512 KiB, the current commit
// appends the whole image and truncates the log before it:
//
//	| changes ... | ImageBegan, the image as changes | changes ... |
//	^ old start   ^ new start
//
// A snapshot is one batch and ImageBegan discards earlier state, so a crash at
// any point replays to the same image. The batch takes 100 to 250 bytes per topic
// or quota, and a few times that in memory. It blocks other commits while it is
// written. After a failure, the next attempt waits until the log has doubled.
//
// A log that starts after offset 0 must start with a snapshot. No snapshot is
// taken while the log has unknown kinds or fields since the last one, because
// they would be lost. A version without snapshot support skips ImageBegan; it
// replays the same image, or fails on a duplicate topic if the log was not
// truncated.
//
// # Clusters
//
// OpenShared keeps the log in etcd instead; package sharedlog describes its format and
// snapshots. An entry is one commit, with a line for each change (payload.go). Any
// broker commits: it plans, appends, and plans again if another broker was faster.
// Guarantees 1 and 2 hold across the cluster and 3 on the committing broker. The other
// brokers follow through a watch, or on demand with CatchUp. A commit with an unknown
// outcome does not stop later ones.
//
// Static settings and memory budgets may differ between brokers. Only those of the
// committing broker decide whether a change is accepted.
//
// # Lock order
//
// Store.writer is held for a whole commit, including the subscribers, which must
// therefore not commit. In a cluster, subscribers run under the locks of the
// sharedlog.Log, which come next, and may overlap a plan. Store.mu is a leaf.
package metadata
