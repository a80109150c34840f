// Package etcd implements kv.Store on etcd 3.6 or later.
//
// A Store keeps one gRPC connection per member and uses etcd's generated API directly.
// The official client spreads calls over all members and keeps calling one that hangs,
// which would cost healthy brokers their leases.
//
//   - Calls go to one member until a call to it fails or takes longer than a second.
//   - A slow call is abandoned only once a later read has overtaken it. If all of etcd is
//     slow, a response counts until Options.Timeout.
//   - A slow call also starts a ping on each connection. One that stays silent while a new
//     connection to the same member responds is replaced.
//   - A transaction that writes is sent once, because its outcome after an error is
//     unknown. Other calls move on to the next member.
//   - A renewal goes through all members and returns with the first response. The other
//     responses show which members are healthy. It is sent again every second until then.
//   - A watch reads from its member every second, and ends if that fails. A hung or
//     isolated member is otherwise indistinguishable from keys that do not change.
//   - A response from another etcd cluster than the first is an error.
//   - With a user, each member has its own token, which is renewed when it is rejected.
package etcd
