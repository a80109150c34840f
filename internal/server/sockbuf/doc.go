// Package sockbuf sizes the kernel's buffers of client connections.
//
// Left alone, Linux enlarges the receive buffer of a busy connection to many megabytes, and never shrinks it.
// Each wait of the broker then fills it. A container pays for that memory, and a throttled client's requests time
// out in it. So each buffer is locked at its initial size, usually 128 KiB, and the kernel takes as much of an
// unsent response. One rule decides the rest: a buffer grows only if its link needs that, and the Budget allows it.
//
//	need      it grows to hold                                             while the budget is used up to
//	link      four times what arrives in a round trip; or the rest of a    7/8
//	          request that waits for memory, if its link may be slow
//	distant   one request of a client that is 5 ms or more away            1/2
//	spare     one request of a nearby client that has not been muted for   1/4
//	          a second; or one response
//
// A light tenant, which holds at most a sixteenth of the budget, may use all of it. While the first row is
// refused and light tenants together hold more than a quarter, that applies only to the first row.
//
// Round trips bound the first row for all connections together, because their rates add up to the broker's. The
// request that waits for memory would otherwise leave its link idle, and need all of its time once its turn comes.
// A fleet of such devices would time out. The other rows only save round trips.
//
// # A shared link
//
// Devices behind one link need the opposite. If all of their requests arrive at once, all are slow and time out, and
// their retries compete with what their kernels still send of the abandoned ones. So a request gets its buffer with
// its memory. While it waits, it gets one only in these cases (links.go):
//
//  1. Its initial buffer has filled at a rate that brings the rest within the shortest timeout. On a shared link,
//     that rate falls with each request that arrives, so their number limits itself. This case ends once the
//     link is known to be shared.
//  2. Its tenant's links are separate. A slow link of its own fails the first test too, and its client has no time
//     to lose. But as the initial buffers fill up, their senders stop. The tenant's rate then falls with separate
//     links, and stays the same with a shared one.
//  3. Nothing is known, and so few wait that they can do little harm. As they arrive, a shared link shows itself.
//  4. It has waited so long that the impatient clients have timed out anyway.
//
// A fleet with a tenant for each device gives no evidence, so only the first and the last case apply to it.
//
// # Shrinking
//
// A buffer returns to its initial size in one step:
//
//   - if its connection is muted, and it has filled up with more than its client needs;
//   - if it has been unused for 30 s, and another has been refused;
//   - if a higher need than its own has been refused, unless its tenant is light and may use all of the budget.
//
// The kernel drops what arrives for a buffer that is too small, and TCP can take long to send that again. So a
// buffer shrinks only when it is empty, or so full that its client may send nothing. It counts toward the budget
// until that input has been read. The client of an empty one may still send its earlier window, but the buffer
// usually grows again with that request.
//
// # What the budget leaves out
//
// The initial buffers are outside it, as in Kafka. So are the bytes of responses that are on their way, which the
// links bound. Where the kernel rejects an option, or a socket.*.buffer.bytes setting fixes a size, that direction
// is left alone.
package sockbuf
