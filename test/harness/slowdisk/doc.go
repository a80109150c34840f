// Package slowdisk provides a volume with the limits of a cloud disk, and teams that compete for it.
//
// The volume is a real file system on a loop device. Its image is the only file of a small FUSE
// server, which keeps the blocks in memory and serves one request at a time. The server notes when
// marked records reach it. It answers ten kinds of request, so it uses no FUSE library.
//
// The disk can lose its power, hang, fail the reads of a block, and fail a flush that loses a block
// of its cache. A test names such a block by its file.
//
// The package needs Linux 6.2 and root.
package slowdisk
