// Package vfs abstracts the file system under the logs. It has three
// implementations: OS, Memory, and Crash for fault injection.
//
// Names are slash-separated paths. Errors match those of io/fs, such as
// fs.ErrNotExist.
//
// Durability follows POSIX. File content survives a power failure after
// File.Sync. A creation, rename or removal survives after SyncDir on the parent
// directory. Crash exposes code that assumes more.
package vfs
