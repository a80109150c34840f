// Package watch reloads files that an operator may replace while kaasd runs.
//
// A Reloader calls a load function whenever a file that it read changes, and maintains
// the status, log lines and metrics of those reloads. It uses one Watcher per file.
//
// A Watcher watches directories, because a watch on the file itself is lost when the
// file is replaced by rename. It watches the directory of the file and of every symbolic
// link leading to it. This covers Kubernetes volumes, which are updated by swapping the
// ..data link:
//
//	/etc/kaasd/credentials.json -> ..data/credentials.json     watched: /etc/kaasd
//	/etc/kaasd/..data           -> ..2026_11_30                watched: /etc/kaasd
//	/etc/kaasd/..2026_11_30/credentials.json                   watched: that directory
//
// Events are debounced. The Watcher also polls size, times and inode for
// changes that produce no event (NFS, a mount over the directory, exhausted inotify
// instances). After each poll and each burst of events it resolves the path again and
// moves or renews the watches.
//
// On Linux, a Reloader does not load a file that a program on the same machine has changed
// and not yet closed.
//
// No watch sees the replacement of a file that is itself a mount point. The Reloader warns
// about such a Mount, and reports each reload as failed once its source was replaced.
package watch
