package integration

// kafkaModelDifferences lists the scenario steps in which the kafka quota model
// deliberately differs from Apache Kafka. Those that users can notice are also in
// docs/reference/compatibility.md.
//
// Quotas also differ in these ways, which the list does not cover:
//
//   - Of several errors in one entry, the first is reported: the entity, then each key and value. Kafka reports any.
//   - Described entities are sorted by name, with defaults after names and addresses last. Their keys are sorted too.
//   - A host name as an IP entity is stored with its address, so startup needs no DNS.
//   - A limit that is removed and set again starts with a full bucket, and traffic before a client's first limit
//     does not count. In Kafka, both can count.
//   - A throttle of 0.5 ms remains as debt. Kafka announces it as 1 ms.
//   - A mute for a mutation quota is reported as a mutation throttle, not as a request throttle.
//   - A connection over its IP quota is delayed for up to 1 s, not up to one window. Such connections are closed
//     by deadline, from a bounded queue. Kafka closes the latest first.
//   - New connections in debt are held, so that reconnecting evades no throttle. That applies to Produce, to
//     mutations that cannot be rejected, and to all requests under a request quota. Those held for a produce or
//     mutation quota are released one by one, at the quota's rate.
var kafkaModelDifferences = []difference{
	{"acl-scram-describe-denied", []int{1, 2, 3}, "a top-level error has no per-user results"},
	{"alter-component-order", []int{5}, "no entry of a duplicate entity is applied"},
	{"alter-duplicate-entity", []int{1}, "no entry of a duplicate entity is applied"},
	{"alter-names-not-utf8", []int{0, 1}, "names are kept byte for byte"},
	{"alter-values-connection-tiny", []int{0, 1}, "a connection rate that rounds to zero would block the address"},
	{"configs-broker", []int{0, 1, 2, 3, 4, 6}, "replication and thread pool properties do not exist"},
	{"configs-broker-faults", []int{1, 2, 4}, "an unknown broker property is rejected, not stored"},
	{"configs-describe-faults", []int{10}, "a duplicate resource gets one result"},
	{"configs-topic-describe-all", []int{2}, "min.insync.replicas has no cluster-wide override"},
	{"scram-duplicate-two-mechanisms", []int{0, 1}, "KIP-554 allows setting both mechanisms of a user in one request"},
	{"scram-empty-password", []int{0}, "an empty salted password is an unacceptable credential, not an unknown error"},
}

// userModelDifferences lists the steps of userModelScenarios in which the user model
// deliberately differs from Apache Kafka.
var userModelDifferences = []difference{
	{"alter-duplicate-op", []int{4}, "an unknown key is INVALID_CONFIG, and the first error is returned"},
	{"configs-describe-faults", []int{10}, "a duplicate resource gets one result"},
	{"describe-filter-match", []int{0}, "the default user has no quota"},
}

// userModelScenarios lists the scenarios that also apply to the user model.
var userModelScenarios = []string{
	"acl-alter-configs",
	"acl-alter-denied",
	"acl-deny-wins",
	"acl-describe-configs",
	"acl-describe-denied",
	"acl-scram-alter-denied",
	"acl-super-user",
	"acl-wildcard",
	"alter-bool-not-01",
	"alter-duplicate-op",
	"alter-duplicate-op-among-good",
	"alter-empty",
	"alter-ip-combined",
	"alter-ip-names-bad",
	"alter-malformed-null-entries",
	"alter-malformed-null-key",
	"alter-malformed-null-type",
	"alter-malformed-trailing",
	"alter-no-ops",
	"alter-set-same-value",
	"alter-unknown-type",
	"alter-values-connection-nonfinite",
	"alter-values-producer",
	"alter-values-producer-nonfinite",
	"alter-values-request",
	"alter-values-request-tiny",
	"configs-describe-faults",
	"configs-topic-alter-legacy",
	"configs-topic-describe",
	"describe-empty-broker",
	"describe-filter-duplicate-type",
	"describe-filter-match",
	"describe-filter-type",
	"scram-and-quotas",
	"scram-delete",
	"scram-describe-empty",
	"scram-duplicate-same-mechanism",
	"scram-empty-request",
	"scram-empty-user",
	"scram-mechanism",
	"scram-names",
	"scram-restart",
	"scram-upsert",
}
