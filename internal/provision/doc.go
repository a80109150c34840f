// Package provision creates a cluster from existing data while no broker runs: Import
// from a single node's data directory, and Recover from the bucket of a cluster whose
// etcd has lost its data.
//
// Both write the cluster key last, and brokers do not start without it. Both resume
// after an interruption. For that they first write the key provision, as JSON with a
// version (1), the operation, a fingerprint of its source and the identity of the new
// cluster. Each run rewrites that key and makes its writes to log keys conditional on the
// resulting revision, which fences earlier runs.
package provision
