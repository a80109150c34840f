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
// # What becomes of a letter
//
// A letter has the current time. Its partition is that of its record, modulo the target's partition count.
// While it waits, its record counts as lag, and the record's partition stops share.partition.max.record.locks
// offsets after it.
//
//   - It is dropped if the target is missing, lacks errors.deadletterqueue.group.enable=true, is the source,
//     belongs to another tenant, or can never accept it, as a compacted topic without a key.
//   - It is dropped after a minute if a storage limit or a full disk refuses it. The group's later letters
//     then get one attempt, until one succeeds.
//   - It waits while a rate limit is in debt, but all letters under that limit together keep a quarter of its
//     rate.
//   - It is retried if a partition moves, a broker or store fails, or its record cannot be read. It can then
//     be written twice.
//   - It is dropped, unless it is already being written, if the config is removed, the group is reset or
//     deleted, or retention has passed the record.
//
// A drop is logged at most once a minute for each group. So is a record that reaches the delivery limit
// without a target, but not a rejected one. So is a copy that is left out, unless the record is another
// tenant's.
//
// Letters are charged on the target's leader: to the target's topic rules, and to its stored tenant's produce
// and share of the broker total. They appear in the tenant's rate, but not as an application. Without a stored
// tenant, they are charged to the quota and pool of the client that first joined the group.
//
// While a broker hangs, the letters with copies on other brokers can wait for up to 20 s at a time.
//
// A copy has the codec of its record's batch, unless the target has its own compression.type. Limits count its
// compressed size. It omits the record's headers that begin with "__dlq.errors.". A letter has no copy if the
// record:
//
//   - exceeds the target's max.message.bytes uncompressed, or would make the stored letter exceed it;
//   - is larger than 30 MiB, or than both 2 MiB and the budget for decompression;
//   - has been deleted, or cannot be decoded;
//   - belongs to another stored tenant than the group, or only one of the two has a tenant. If the group's
//     namespace has no name for the topic, __dlq.errors.topic is empty too.
//
// # Lock order
//
// A Queue is guarded by its group's lock. Writer.mu is a leaf.
// A producer holds one of Writer.builds while another broker waits for one of its Writer.reads. With a
// single set of slots, two brokers could wait for each other.
package deadletter
