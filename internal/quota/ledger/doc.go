// Package ledger divides cluster-wide byte budgets among brokers
// (quota.scope=cluster). It is the coordinator's side; quota.Reporter is the
// broker's. A Ledger has no goroutine, clock or durable state.
//
// # Accounting
//
// A budget has one credit and a debt for each broker. A report adds the bytes
// that its broker has charged to that broker's debt. The credit and the bytes
// earned since the previous report then pay the debts, max-min fairly, and the
// rest is the new credit, up to the burst. Every byte is paid for once, so the
// long-run total is exact and needs no estimate of demand.
//
// The response sets the broker's bucket:
//
//	balance = credit / brokers + overdraft - debt
//	rate    = what the broker would be paid if its demand were unlimited
//
// The rate only predicts the next payments. It determines throttle times, and
// the next response corrects the balance. The rates of all brokers may therefore
// add up to more than the budget, and none is below an equal part. A client that
// moves to a quiet broker does not meet a rate near zero, which would make it
// wait for minutes.
//
// Bytes are paid after they are reported, so even a broker within its share is
// briefly in debt. The overdraft hides that delay from its clients.
//
// On first use, and after a pause of the burst time plus 10 s, a broker has no share
// for up to 0.75 s. It then uses the rate and the burst divided by the number of
// live brokers, and its bytes still count.
//
// # Failures
//
// Reports carry cumulative counts, so they may be lost, repeated or late. A
// broker that is silent for Timeout is removed. When a ledger does not know a
// broker, it adopts the balance in the report. This rebuilds a budget after its
// coordinator or its rate changes. The debts are then kept, less the overdraft.
package ledger
