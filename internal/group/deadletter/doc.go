// Package deadletter writes the failed records of share groups to their dead-letter topics (KIP-1191).
// A letter is the record that describes one failure. The source is the topic of the failed record, and
// the target is the topic of the letter.
//
// # Steps
//
// The coordinator, the target's leader and the source's leader can be three brokers.
//
//  1. A failed record waits in its share.Group, which holds only its offset, count and cause.
//  2. The coordinator's Queue sends the waiting offsets of a partition to the target's leader, outside
//     the group's lock. A partition has one such attempt at a time.
//  3. There the request waits for its producer, which waits for rate limits; see quota.Client.ChargeLetters.
//     After a second it returns without letters, so that the coordinator sees a reset or a new config.
//  4. If the group wants copies, the producer takes a slot in its tenant's turn, and gets about 1 MiB of
//     records from the source's leader.
//  5. The producer checks the route, appends the letters and charges them. Copies are compressed as
//     their source batches were.
//  6. The request waits until they are durable, while the producer serves the next.
//  7. The Queue finishes the records.
//
// # Guarantees
//
//   - A record is finished as written only after step 6. Until then, the group log has it as it was
//     before its last delivery. A crash or a lost response can thus repeat a letter, but not lose one.
//   - A letter is appended only to a topic of its group's tenant, and has a copy only of that tenant's
//     record. Step 5 checks that after every wait.
//   - No waiting letter is dropped for its route before the coordinator has caught up with the metadata.
//     Whether a record waits at all depends on the configs that the coordinator knows when it fails.
//
// # Lock order
//
// A Queue is guarded by its group's lock. Writer.mu is a leaf.
// A producer holds one of Writer.builds while another broker waits for one of its Writer.reads. With a
// single set of slots, two brokers could wait for each other.
package deadletter
