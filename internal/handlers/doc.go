// Package handlers implements the Kafka APIs. Each API has one file, named as in
// codec/message. Handlers authorize requests and translate them to calls on the lower
// layers, which own the broker's state.
//
// A session is the state of one connection, and a call is the state of one request. A
// session handles one call at a time:
//
//	session.Admit  before the frame is read: check its size, wait for quotas and the store
//	session.Serve  parse the header, find the route, check authentication
//	route.handle   decode the request and run the handler
//	call.finish    charge quotas, encode the response, mute the connection
//
// table.go lists the supported APIs and generates ApiVersions. Any other key or version
// closes the connection, except for an unknown ApiVersions version.
//
// The other files serve several APIs, or are parts of one:
//
//	mux, session, call          the path of a request
//	sasl_*, certificate         authentication
//	authorize, tenant_rights    ACLs, and what a tenant's members may do without them
//	namespace, imports          what keeps a member inside its namespace
//	*_holding*, topic_owner     the tenant that a piece of state counts against
//	quota_admission, mutation   quotas, with request_time
//	leader, move                leader hints, and the wait for a partition that changes its broker
//	produce_*, fetch_*          steps of Produce and Fetch
//	tenant_*                    the calls of package tenantconfig, which administers tenants
//
// # Errors
//
// A handler reports a failure in the narrowest error field of its response, using
// call.code. Returning an error closes the connection. A panic is logged and counted and
// closes the connection, unless package fatal has marked it, in which case the process
// exits.
//
// # Concurrency
//
// Handlers is safe for concurrent use. A call sees one metadata image throughout.
// Metadata changes are authorized before they take the commit lock. Their plans must be
// repeatable; see call.updateEach.
//
// Fetch, JoinGroup and SyncGroup park the connection while they wait. A disconnect or a
// shutdown ends the wait, but does not remove a member from its group.
//
// Requests are deduplicated and limited in their number of items (distinct.go). Large
// responses reserve memory and CPU first (large_response.go).
//
// # Quotas
//
// The connection rate is enforced on accept. This package charges the other quotas:
//
//	produce   the whole request, after the append, even if that fails
//	fetch     reserved before records are sent, settled after encoding
//	mutation  partitions per valid topic, inside the metadata plan
//	request   handling time, just before encoding (request_time.go)
//
// Mutations are charged under the metadata commit lock, so charging a quota must never
// wait for a commit.
//
// The longest throttle of a request mutes the connection, in every API version, and is
// reported if the response has throttle_time_ms. The debts of the other quotas remain.
// Only Fetch responses are emptied: by a fetch limit that is in debt, by a topic rule, or while
// a cluster downloads their records (fetch_withheld.go).
package handlers
