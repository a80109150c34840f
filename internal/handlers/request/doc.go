// Package request does what all Kafka APIs have in common, before and after their handlers run.
//
// A Broker is what every request can reach. A Session is the state of one connection, and a
// Call is the state of one request. A session handles one call at a time:
//
//	Session.Admit  before the frame is read: check its size, wait for quotas and the store
//	Session.Serve  parse the header, find the route, check authentication
//	Route          decode the request and run the handler, which is in a family's package
//	Call.finish    charge quotas, encode the response, mute the connection
//
// ApiVersions, SaslHandshake and SaslAuthenticate change the session, so their handlers are here.
//
//	mux, route, session, call   the path of a request
//	quota_*                     admitting to quotas, and charging them
//	login, sasl*, certificate   authentication
//	authorize*, tenant_rights   ACLs, and what a tenant's members may do without them
//	namespace                   what keeps a member inside its namespace
//	imports                     access to topics that a namespace imports from other tenants
//	produce_*                   what a Produce request waits for before its handler appends
//	leader, move                leader hints, and the wait for a partition that changes its broker
//	membership, session_hold    keeping group members alive while their connection waits
//
// # Quotas
//
// The connection rate is enforced on accept. The other quotas are charged during a call:
//
//	produce   the whole request, after the append, even if that fails (produce/quota.go)
//	fetch     reserved before records are sent, settled after encoding (quota_fetch.go)
//	mutation  partitions per valid topic, inside the metadata plan (quota_mutation.go)
//	request   handling time, just before encoding (quota_time.go)
//
// What a call owes is private to this package (quota_charge.go). The longest throttle of a
// request mutes the connection, in every API version, and is reported if the response has
// throttle_time_ms. The debts of the other quotas remain. Only Fetch responses are emptied: by a
// fetch limit that is in debt, by a topic rule, or while a cluster downloads their records
// (fetch/withheld.go).
//
// Mutations are charged under the metadata commit lock, so charging a quota must never wait
// for a commit.
//
// # Errors
//
// A handler reports a failure in the narrowest error field of its response, using Call.Code.
// Returning an error closes the connection. A panic is logged and counted and closes the
// connection, unless package fatal has marked it, in which case the process exits.
//
// # Concurrency
//
// A Broker is safe for concurrent use. A session reuses one Call for all its requests, and
// clears it when the response is encoded. A function that runs later, such as Call.Revise, must
// therefore copy what it needs beforehand, even c.Broker.
//
// A call sees one metadata image throughout. Metadata changes are authorized before they take
// the commit lock. Their plans must be repeatable; see Call.UpdateEach.
//
// Fetch, JoinGroup and SyncGroup park the connection while they wait. A disconnect or a
// shutdown ends the wait, but does not remove a member from its group.
//
// Requests are deduplicated and limited in their number of items (distinct.go). Large
// responses reserve memory and CPU first (large_response.go).
package request
