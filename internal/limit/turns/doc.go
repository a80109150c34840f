// Package turns shares a saturated resource among tenants, so that a busy tenant slows only itself.
// While a resource has capacity to spare, nobody waits here. docs/scheduling.md is the operator's guide.
//
// # Terms
//
// A Tenant is the key of a queue. A turn is the permission to use a resource once: to run for a Slice,
// to move one Step to or from the disk, or to have one request read. A round gives a turn to each of
// those that wait. Work that goes ahead without a wait, although others wait, passes them.
//
// # Queues
//
//	resource                 type             key                                   weight
//	CPU                      CPU              the connection's Tenant               divides the time
//	a cluster's uploads      ByteQueue        the connection's Tenant               divides the bytes
//	unsynced bytes           package backlog  the connection's Tenant               no effect
//	large reads and writes   Disk             Whole of the writer or reader, or     no effect
//	                                          else the topic's owner
//	fsyncs                   Slots            Whole of the log's main writer;       no effect
//	                                          Urgent for an internal log; Own for
//	                                          shared flushes and checkpoints
//	a cluster's downloads    Slots            Whole of the reader, or else the      no effect
//	                                          topic's owner; Urgent for a
//	                                          coordinator; Own for merges
//	decoders                 Slots            the connection's Tenant, or Own       no effect
//
// CPU and ByteQueue serve the tenant that has used the least for its weight (fair_queue.go). Disk and
// Slots serve tenants round-robin. Waits measures the waits that operators see.
//
// CPU, ByteQueue and the backlog then divide a tenant's part equally among its connections
// (conn_queue.go). A Flow is what one connection has used of that part.
//
// # A backfill
//
// A disk writes 60 MB/s, and the flush interval is a second. The tenant ads offers 120 MB/s, and the
// tenant shop 100 kB/s.
//
//  1. The requests of ads are read at once, and its logs report each append to the backlog. A log with
//     1 MiB, which is four steps, is written without waiting for its sync.
//  2. Those writes take the slots of the Disk, which measures 60 MB/s. It allows three steps of 256 KiB
//     at once, so the disk's own queue holds about 13 ms of work.
//  3. Within a second, ads has 30 MB unwritten, which the disk writes in half an interval. From now on
//     its requests stay in their sockets, and one is read whenever the disk has made room.
//  4. shop has 100 kB unwritten at most, so its requests are read at once. Its fsync takes no slot of
//     the Disk, and waits about three times for the 13 ms.
//  5. ads has four connections, which get 15 MB/s each. A service of ads that sends 40 kB/s on a fifth
//     uses less than that, so its requests pass them.
//  6. If shop starts a backfill too, the two alternate in the slots of the Disk. Each gets 30 MB/s, and
//     may have 15 MB unwritten.
package turns
