// Package powercut cuts the power of a single node whose data is on a real file system.
//
// The data directory is on a loop-mounted ext4 or XFS image. A cut kills the broker, shuts the
// file system down without flushing, and mounts it again. That discards the page cache and the
// uncommitted journal. It does not model a disk that loses or reorders writes in its own cache.
//
// For each log.flush mode, with the same boot ID and with another one, the tests check that:
//
//   - A log loses only a tail, and under "always" no acknowledged record or offset. Under "os" some
//     must be lost, or the cuts test nothing.
//   - No committed offset lies beyond the end of its partition.
//   - Acknowledged transactions are whole, except under "os". One that spans the cut commits whole
//     or not at all.
//   - An idempotent producer that runs through all cuts gets no error.
//
// Other tests cover shared flushes, failed syncs and a saturated disk.
//
// A sync fails for real on an image in a full tmpfs, as on a thin-provisioned volume.
//
// The tests on a slow disk also check that the light producers of a team keep up beside its backfill.
//
// The tests need SOAK=1, Linux and root.
package powercut
