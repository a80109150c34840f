// Package kube turns the KafkaUser resources of one namespace into a credentials.json
// in a Secret. It is the core of kaasd-sync; the broker does not link it.
//
// Informers cache the resources and Secrets. After each change, a planner computes the
// whole file and every status from the caches, without I/O. The Syncer writes the file
// and leaves statuses and generated passwords to background queues, so that neither
// delays the next change.
//
// Guarantees:
//
//   - Nothing is written while a cache has no watch or awaits the end of a list, and
//     a failed request never changes a cache. An API outage therefore leaves the file
//     as it is.
//   - A resource that cannot be applied keeps its previous entry, if it has one, and
//     affects no other entry.
//   - A resource whose ACLs are invalid or would not be enforced is not Ready and gains no
//     login. If it has one already, its password and quotas are still applied.
//   - A user keeps its salt until its password or mechanism changes, also across
//     restarts. The file itself is the only persistent state.
//   - A resource becomes Ready only after the Secret contains its entry.
//   - Statuses, logs and metrics contain no password, key or salt.
package kube
