// Package powercut cuts the power of a single node whose data is on a real file system.
//
// The data directory is on a loop-mounted ext4 or XFS image. A cut kills the broker, shuts the
// file system down without flushing, and mounts it again. That discards the page cache and the
// uncommitted journal. It does not model a disk that loses or reorders writes in its own cache.
//
// A sync fails for real on an image in a full tmpfs, as on a thin-provisioned volume.
//
// The tests on a slow disk also check that the light producers of a team keep up beside its backfill.
//
// The tests need SOAK=1, Linux and root.
package powercut
