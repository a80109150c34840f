// Package quota enforces client quotas with token buckets.
//
// Base quotas come from the credentials file (SetBase) and the policy (SetPolicy),
// and overrides from AlterClientQuotas (Alter). A change reaches live buckets before the call
// returns. Requests and connections are charged through Client and Admit.
// Charging never blocks: it returns a Throttle, and the server mutes the
// connection (KIP-219).
//
// # Models
//
// In UserModel only named users have quotas. An override hides all of the user's
// base quotas and is lost on restart. The burst is one second of the rate.
//
// KafkaModel supports all of Kafka's entities. An override hides base quotas key
// by key. Alter merges its operations inside a Store update, and the Enforcer
// changes only when the Store calls Apply. The default burst is ten seconds of
// the rate. For each key, the first level with a value sets the limit and the
// owner, which is the entity whose bucket is charged:
//
//	level                        quota is set on                owner
//	user+client-id               user u, client ID c            (u, c)
//	user+client-default          user u, default client ID      (u, c)
//	user                         user u                         u
//	user-default+client-id       default user, client ID c      (u, c)
//	user-default+client-default  default user and client ID     (u, c)
//	user-default                 default user                   u
//	client-id                    client ID c                    c, across users
//	client-default               default client ID              c, across users
//
//	ip                           any name of the address        the address
//	ip-default                   default ip                     the address
//
// Unlike in Kafka, defaults also apply to an empty client ID. An ip entity is
// stored under its name as given, with the address it resolved to when it was
// set. If several names resolve to one address, the lowest value applies.
//
// # Accounts
//
// An account holds one entity's quotas and the buckets it owns. When quotas
// change, the Enforcer updates the buckets in the scope of the change and
// increments a generation counter. Each Client compares that counter on every
// charge and looks up its buckets again if it differs. An owner keeps its debt
// when only its level changes. If its clients move to other owners, its bucket
// becomes unlimited, the debt is dropped and its mutes end.
//
// Clients choose their IDs, so accounts without their own quota are bounded by
// Options.ClientMemory and evicted after Options.Idle. Overrides are bounded by
// Options.OverrideMemory.
//
// # Token bucket
//
// The balance is one atomic value, zeroAt: the time at which it is zero.
//
//	now - burst       zeroAt       now            now        zeroAt
//	     |---------------|----------|      or      |-----------|
//	    full                credit                      debt
//
// A charge raises zeroAt to at least now - burst and adds its cost. The throttle
// is zeroAt - now; below one millisecond it is not announced and the debt
// remains. Byte charges always succeed and the balance is not clamped at zero, so
// N connections share the rate instead of each getting it. Under full load, the
// total charged equals burst + rate x (time until the last throttle ends).
// Client.Join keeps clients from evading throttles by reconnecting.
//
// Each Kind has its own bucket. Client.Work, Client.Mutate and Enforcer.Admit
// describe how their kinds differ. If a request exceeds two quotas, both count
// the check, but only the longer throttle is announced and counted.
//
// A rate change swaps the bucket's immutable rateLimit and rescales zeroAt to
// preserve the debt in bytes. After the buckets and the generation are updated,
// it wakes the mutes of the affected clients; see Mute.Remaining.
//
// # Fetch
//
// A fetch reserves bytes before it reads (Take) and settles when it knows the
// size of its response (Settle). The first batch is always returned whole, and
// any excess becomes debt.
//
// Throttled fetches of one bucket are scheduled round-robin. Each connection gets
// a time slot long enough to earn one batch, and may fetch until it is used up.
// Consumers therefore return one at a time and find credit. An unused slot becomes
// credit for the following ones. The announced throttle is the wait for the slot,
// in steps of at most 5 s, and never less than the debt.
//
//	credit   ...debt|   slot of A   |   slot of B   |   slot of A   |
//	fetch                     A               B               A
//
// # Usage and shared limits
//
// Every Client counts into the clientRecord of its user and client ID, with or
// without a quota. SetPolicy gives each connected record an immutable binding: the
// limits of its pool, its share of the broker total (see broker_total.go) and the
// topic rules. These use the same buckets as quotas. A fetch of any API calls:
//
//	TopicThrottle  per topic, to skip those in debt
//	Take           once, for the quota, the pool and the share
//	FetchTopic     per read, for the topic rules
//	Grant.Settle   once, with the size of the response
//
// # Cluster scope
//
// With a Reporter, the byte rates of quotas, pools and topic rules are budgets for
// all brokers together; package ledger describes the division. Charging does not
// change. A bucket runs at a fraction of its configured rate, and the Reporter
// corrects that fraction and the balance four times per second.
//
// # Lock order
//
// The Store's lock, Enforcer.alterMu, accountSeries.mu, sharedState.mu and
// Client.mu each come before Enforcer.mu. Enforcer.mu and holdQueues.mu come before
// muteSet.mu, meter.flushMu and traffic.mu. A charge takes Enforcer.mu only
// after the generation changes.
package quota
