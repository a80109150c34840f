// Package quota enforces client quotas with token buckets.
//
// Base quotas come from the credentials file (SetCredentials) and the policy (SetPolicy),
// and overrides from AlterClientQuotas (Alter). A change reaches live buckets before the call
// returns. Requests and connections are charged through Client and Admit.
// Charging never blocks: it returns a Throttle, and the server mutes the
// connection (KIP-219).
//
// # Packages
//
//	model      entities, keys, precedence and validation of both quota models
//	bucket     the token bucket, its fetch schedule and its mutes
//	usage      traffic per client
//	peaks      a month of peak rates, and the forecast of a quota
//	report     Prometheus collectors and the views of the HTTP API
//	policy     the policy file
//	fairshare  division of the broker total
//	ledger     division of cluster-wide budgets
//
// # Files
//
//	which value wins   precedence.go, over base.go, store.go and expiring.go; draft.go for changes not made
//	changes            alter*.go and tenant_admin.go from the API, reload*.go from the files
//	token buckets      account.go, effective.go, affected.go, match.go, lookup.go, sweep.go
//	charging           client.go, grant.go, join.go, mute.go, request.go, mutation.go, admission.go
//	shared limits      shared_*.go, broker_total.go, share.go, equal_part.go, topic_index.go
//	observed quotas    observed.go, trial.go
//	cluster scope      cluster_*.go
//	views              resolve.go, applied_limit.go, review.go, forecast.go, describe.go, *status.go
//	metrics and peaks  snapshot.go, series.go, peaks.go, peak_keeper.go
//
// # Accounts
//
// An account holds one entity's quotas and the buckets it owns. When quotas
// change, the Enforcer updates the buckets that the change affects and
// increments a generation counter. Each Client compares that counter on every
// charge and looks up its buckets again if it differs. An owner keeps its debt
// when only its level changes. If its clients move to other owners, its bucket
// becomes unlimited, the debt is dropped and its mutes end.
//
// Clients choose their IDs, so accounts without their own quota are bounded by
// Options.ClientMemory and evicted after Options.Idle. Overrides are bounded by
// Options.OverrideMemory.
//
// Each model.Kind has its own bucket. Client.Work, Client.Mutate and Enforcer.Admit
// describe how their kinds differ. If a request exceeds two quotas, both count
// the check, but only the longer throttle is announced and counted.
//
// A file can give a quota's byte rates a burst, or only observe them; see observed.go. An override
// can end by itself; see expiring.go.
//
// # Usage and shared limits
//
// Every Client counts into the clientRecord of its user and client ID, with or
// without a quota. SetPolicy gives each connected record an immutable binding: the
// limits of its pool, its share of the broker total (see broker_total.go) and the
// topic rules. These use the same buckets as quotas. A fetch of any API calls:
//
//	TopicThrottle  per topic, to skip those in debt
//	SetUnread      once, to tell a quiet consumer from one with a backlog
//	Take           once, for the quota, the pool and the share
//	FetchTopic     per read, for the topic rules
//	Grant.Settle   once, with the size of the response
//
// A produce calls JoinTopic and ChargeTopic per topic, and then Charge and Work. A
// shared limit in debt throttles a connection only for what it takes beyond an equal
// part; see equal_part.go. Lookups by time have balances of their own; see search.go.
// Dead letters have a part of each limit; see letters.go.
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
// Enforcer.alterMu comes before the Store's lock. Those two, accountSeries.mu, sharedState.mu and Client.mu
// each come before Enforcer.mu, and that before the locks in packages bucket and usage.
// A charge takes Enforcer.mu only after the generation changes, and equalParts.mu, which
// comes last, only in debt. searchBalances.mu and observer.mu come after Enforcer.mu.
package quota
