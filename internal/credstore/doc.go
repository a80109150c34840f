// Package credstore loads, reloads and edits credentials.json, which defines users and
// their base quotas and ACLs.
//
// Parse turns the file into an immutable Snapshot, Check lists all of its problems, and
// Schema describes it. A Store holds the active Snapshot and passes each new one to its
// subscribers.
//
// Guarantees:
//
//   - If the file becomes invalid, empty, unreadable, missing or too large for the
//     memory budget, the previous snapshot stays active. The log, the metrics and Status
//     report the error until a valid version appears.
//   - A file is applied entirely or not at all. A wrong type, bad base64, a duplicate
//     key or a misspelled quota invalidates it. A well-formed entry that cannot log in
//     (unknown authType, wrong key length) keeps its quotas.
//   - Credentials, quotas and ACLs come from one snapshot. A reload returns after every
//     subscriber has applied it.
//   - Edits in one directory are serialized by a lock. A write that bypasses the lock is
//     detected up to the final rename.
//   - Errors, logs and metrics contain no password, key or salt.
//
// Reloads are serialized, so subscribers see snapshots in order. Lookups take no lock.
package credstore
