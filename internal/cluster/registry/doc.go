// Package registry stores the identity of a cluster, its live brokers and the owner
// of each log. Package member acts on this state.
//
// # Keys
//
//	cluster                              Identity
//	incarnation/<incarnation>            leased and immutable; see Fence
//	last-join                            rewritten by each registration, to serialize them
//	member/broker/<node ID>              Broker, under the same lease
//	member/challenge/<suspect>/<writer>  Challenge, under the writer's lease; ignored up to 0.8.0
//	member/owner/<topic ID>/<partition>  Owner
//
// Brokers, challenges and owners share a prefix, so that one watch yields a consistent State.
//
// A value is the JSON object {"version":1,"data":...}. That of an Owner is preceded by
// its epoch as ten digits and a space, so values sort by epoch; see OwnerFence. The
// version of the Identity rises before the first use of a newer feature; see RaiseVersion.
//
// # Objects
//
//	cluster        the value of the key, and its CRC-32C as four big-endian bytes
//	heartbeat      written only by earlier releases; see package heartbeat
//	probe/<token>  short-lived; tests access, or marks the bucket of a new cluster
package registry
