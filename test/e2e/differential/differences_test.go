//go:build e2e

package differential

import (
	"maps"
	"slices"
	"strings"
)

// A fact is a circumstance of a request that an intended difference can depend on.
type fact string

const (
	inCluster                     fact = "in a cluster"
	inNamespace                   fact = "in a namespace"
	denyRule                      fact = "a DENY rule"
	quotasOfUser                  fact = "the quotas of a user outside the tenant"
	quotasOfClientID              fact = "the quotas of a client ID, without a user"
	restarted                     fact = "after a restart"
	crashed                       fact = "after a crash"
	afterRetry                    fact = "the transactional producer has sent an old batch since its last new one"
	outOfOrder                    fact = "not the producer's next batch"
	stableBelowStart              fact = "Kafka's last stable offset is below its log start offset"
	latestStable                  fact = "lookup of the last stable offset"
	transactional                 fact = "transactional"
	topicRecreated                fact = "the topic was recreated"
	compacted                     fact = "the cleaner has run"
	trimmed                       fact = "DeleteRecords has deleted records"
	markersRemovable              fact = "compaction has left a marker without records, and delete.retention.ms is 0"
	foundRemovable                fact = "a lookup by time finds such a marker"
	stalled                       fact = "the share group does not get the last record"
	restartedAfterDeletion        fact = "restarted without a producer snapshot above the log start offset"
	restartedInDeletedTransaction fact = "restarted in a transaction whose first record was deleted"
	beforeAbortable               fact = "Produce before v11"
	knowsAbortable                fact = "Produce from v11"
	protocolV1                    fact = "transaction protocol V1"
	transactionLostPartition      fact = "a partition of the transaction was deleted"
	partitionLost                 fact = "this partition was deleted during the transaction"
	groupInTransaction            fact = "an open transaction has committed offsets to the group"
	metadataTooLarge              fact = "the offset's metadata exceeds offset.metadata.max.bytes"
	newestIsDeleted               fact = "Kafka finds the largest timestamp below the log start offset"
	timedOutBeforeRestart         fact = "the producer's epoch ended with a timeout before a restart"
	supersededBeforeRestart       fact = "the producer wrote a later batch before a restart"
)

// A difference is a mismatch that is intended. It applies if all of its conditions hold.
type difference struct {
	reason string
	api    string
	fields []string               // prefixes of field names
	facts  []fact                 // of Kafka's observation, except for inCluster and inNamespace
	kafka  func(*mismatch) bool   // recognizes Kafka's value
	kaasd  func(*mismatch) string // returns the only value that kaasd may have
	// also names the fields that must have their implied values. It is for a difference in
	// ErrorCode, after which Kafka's response has nothing to compare them with.
	also []string
	// drops names the objects of the request that are in different states afterwards.
	drops []objectKind
}

var (
	itsTopic            = []objectKind{topicObject}
	itsTopicAndProducer = []objectKind{topicObject, producerObject}
	errorCodeField      = []string{"ErrorCode"}
	baseOffsetField     = []string{"BaseOffset"}
	producerFields      = []string{"Producer "}
)

// differences is the list of all intended differences. Those that users can notice are
// also in docs/reference/compatibility.md.
//
// These others would drop many objects or depend on timing, so sessions even them out:
//
//   - Kafka skips an epoch when InitProducerId aborts a transaction. Clients take whichever
//     epoch they are given (epochName).
//   - An invalid V2 batch does not add its partition, which needs no marker (compareProduce).
//   - The coordinator registers the participants of the previous transaction ahead
//     (addRegisteredAhead).
//   - Producers expire by the time of their last write, so a backfill stays idempotent
//     (commonSettings).
//   - Permission to delete on the cluster does not override the ACLs of a topic (clusterRights).
//   - An empty share group without delivery state is deleted, because it holds nothing
//     (setUpGroups).
//   - A streams member may still own a task that a recreated topic lacks (streamsBeat).
//   - A namespace's admin does not see or delete DENY rules, so the operator's response is
//     added to its own (describeDenyRules, deleteDenyRules).
//   - A member has no rights on the cluster, so guestHost relies on none (clusterRights, anchorRight).
//   - Leader epochs, assignments and error messages are the broker's choice
//     (incidentalFields, assignorChoices).
var differences = slices.Concat(transactionDifferences, logDifferences, restartDifferences, otherDifferences,
	namespaceDifferences)

var transactionDifferences = []*difference{
	{
		reason: "a transaction does not write to __consumer_offsets",
		api:    "DescribeTransactions", fields: []string{"Topic __consumer_offsets"},
		kafka: oneOf("[0]", "[1]", "[0 1]"), kaasd: is(""),
	},
	{
		reason: "a deleted partition needs no marker, so it is no longer part of the transaction",
		api:    "DescribeTransactions", fields: []string{"Topic "}, facts: []fact{transactionLostPartition},
		kafka: listsMore, kaasd: implied,
	},
	groupStays("DescribeGroups"),
	groupStays("ConsumerGroupDescribe"),
	groupStays("StreamsGroupDescribe"),
	{
		reason: endsInRecreatedTopic,
		api:    "Produce", fields: errorCodeField, facts: []fact{protocolV1, partitionLost, knowsAbortable},
		kafka: oneOf("", outOfOrderError), kaasd: is("TRANSACTION_ABORTABLE"), drops: itsTopic,
	},
	{
		reason: endsInRecreatedTopic,
		api:    "Produce", fields: errorCodeField, facts: []fact{protocolV1, partitionLost, beforeAbortable},
		kafka: oneOf("", outOfOrderError), kaasd: is("INVALID_TXN_STATE"), drops: itsTopic,
	},
	{
		reason: "Produce before v11 gets no TRANSACTION_ABORTABLE, which its clients do not know",
		api:    "Produce", fields: errorCodeField, facts: []fact{beforeAbortable},
		kafka: oneOf("TRANSACTION_ABORTABLE"), kaasd: is("INVALID_TXN_STATE"),
	},
	{
		reason: "a recreated topic gets no marker for a transaction that wrote to its predecessor",
		api:    "end of the log", fields: []string{"Offset"},
		kafka: higher, kaasd: withoutOneMarker, drops: itsTopic,
	},
	{
		reason: "a batch is validated before the coordinator is asked about its transaction",
		api:    "Produce", fields: errorCodeField, facts: []fact{transactional},
		kafka: oneOf("INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_ID_MAPPING", "INVALID_TXN_STATE", "TRANSACTION_ABORTABLE"),
		kaasd: impliedAmong(invalidBatchErrors...),
	},
	{
		reason: "a retry that begins a transaction does not make the next batch look out of order",
		api:    "Produce", fields: errorCodeField, facts: []fact{inOrder, afterRetry},
		kafka: oneOf(outOfOrderError), kaasd: is(""), also: baseOffsetField, drops: itsTopicAndProducer,
	},
	{
		reason: "a producer can recover from a timeout (KIP-588) also after a restart",
		api:    "InitProducerID", fields: errorCodeField, facts: []fact{timedOutBeforeRestart},
		kafka: oneOf("PRODUCER_FENCED"), kaasd: is(""), also: []string{"ProducerID", "ProducerEpoch"},
		drops: []objectKind{producerObject},
	},
}

var logDifferences = []*difference{
	{
		reason: "the response to a duplicate batch omits its timestamp",
		api:    "Produce", fields: []string{"LogAppendTime"}, facts: []fact{retry},
		kafka: present, kaasd: is("-1"),
	},
	{
		reason: markerPasses,
		api:    "Fetch", fields: []string{"RemovableMarker "},
		kafka: oneOf(""), kaasd: implied,
	},
	{
		reason: markerPasses,
		api:    "Fetch", fields: []string{"RemovableMarker "},
		kafka: present, kaasd: is(""),
	},
	{
		reason: markerPasses + ", and a lookup by time finds it until then",
		api:    "ListOffsets", fields: []string{"Offset", "Timestamp"},
		kafka: eitherFoundRemovable, kaasd: implied,
	},
	{
		reason: "the last stable offset is never below the log start offset",
		api:    "Fetch", fields: []string{"LastStableOffset"}, facts: []fact{stableBelowStart},
		kafka: lower, kaasd: logStartOffset,
	},
	{
		reason: "the last stable offset is never below the log start offset",
		api:    "ListOffsets", fields: []string{"Offset"}, facts: []fact{stableBelowStart, latestStable},
		kafka: lower, kaasd: implied,
	},
	{
		reason: "a deleted record does not have the largest timestamp",
		api:    "ListOffsets", fields: []string{"Offset", "Timestamp"}, facts: []fact{newestIsDeleted},
		kafka: present, kaasd: implied,
	},
	{
		reason: "a cluster moves partitions by itself, which ends an epoch",
		api:    "OffsetForLeaderEpoch", fields: []string{"EndOffset"}, facts: []fact{inCluster},
		kafka: present, kaasd: betweenEpochs,
	},
}

var restartDifferences = []*difference{
	{
		reason: "a restart does not give a recreated topic the configs of its predecessor",
		api:    "DescribeConfigs", fields: slices.Collect(maps.Keys(topicConfigs)), facts: []fact{topicRecreated, restarted},
		kafka: setOnTopic, kaasd: implied,
	},
	{
		reason: "retries of the last five batches are recognized after a restart, not only of the last one",
		api:    "Produce", fields: errorCodeField, facts: []fact{retry, supersededBeforeRestart},
		kafka: oneOf(outOfOrderError), kaasd: is(""), also: baseOffsetField,
	},
	{
		reason: keepsTransactions,
		api:    "Fetch", fields: []string{"LastStableOffset"}, facts: []fact{restartedInDeletedTransaction},
		kafka: higher, kaasd: logStartOffset, drops: itsTopic,
	},
	{
		reason: keepsTransactions,
		api:    "DescribeProducers", fields: producerFields, facts: []fact{restartedInDeletedTransaction},
		kafka: present, kaasd: keeps(transactionPart), drops: itsTopic,
	},
	{
		reason: keepsTransactions,
		api:    "DescribeProducers", fields: producerFields, facts: []fact{restartedInDeletedTransaction},
		kafka: lostOpenTransaction, kaasd: implied, drops: itsTopic,
	},
	{
		reason: keepsProducers,
		api:    "DescribeProducers", fields: producerFields, facts: []fact{restartedAfterDeletion},
		kafka: oneOf(""), kaasd: implied,
	},
	{
		reason: keepsProducers + ", with their sequences",
		api:    "DescribeProducers", fields: producerFields, facts: []fact{restartedAfterDeletion},
		kafka: withoutSequence, kaasd: keeps(sequencePart),
	},
	{
		reason: keepsProducers + ", also one that had only a marker, which the cleaner removed",
		api:    "DescribeProducers", fields: producerFields, facts: []fact{markersRemovable, crashed},
		kafka: lostOnlyMarker, kaasd: implied,
	},
	{
		reason: "a crash keeps a producer's last timestamp even if compaction has removed that record",
		api:    "DescribeProducers", fields: producerFields, facts: []fact{compacted, crashed},
		kafka: earlierTimestamp, kaasd: keeps(timePart),
	},
	{
		reason: keepsProducers + ", so a retry is not appended again",
		api:    "Produce", fields: baseOffsetField, facts: []fact{restartedAfterDeletion, retry},
		kafka: higher, kaasd: implied, drops: itsTopic,
	},
	{
		reason: keepsProducers + ", so the retry of a deleted batch is recognized after newer ones",
		api:    "Produce", fields: errorCodeField, facts: []fact{restartedAfterDeletion, retry},
		kafka: oneOf(outOfOrderError), kaasd: is(""), also: baseOffsetField,
	},
	{
		reason: keepsProducers + ", so a wrong sequence or epoch is rejected",
		api:    "Produce", fields: errorCodeField, facts: []fact{restartedAfterDeletion, outOfOrder},
		kafka: oneOf(""), kaasd: impliedAmong(outOfOrderError, "INVALID_PRODUCER_EPOCH"), drops: itsTopicAndProducer,
	},
	{
		reason: keepsProducers + ", so a transactional producer can continue",
		api:    "Produce", fields: errorCodeField, facts: []fact{restartedAfterDeletion, transactional, inOrder},
		kafka: oneOf(outOfOrderError), kaasd: is(""), also: baseOffsetField, drops: itsTopicAndProducer,
	},
	{
		reason: "a share group gets new records also after compaction, DeleteRecords and a restart",
		api:    "ShareFetch", fields: []string{"Delivered"}, facts: []fact{stalled, compacted, trimmed, restartedAfterDeletion},
		kafka: func(*mismatch) bool { return true }, kaasd: implied, drops: itsTopic,
	},
	{
		reason: "only Kafka stalls",
		api:    "ShareFetch", fields: []string{"Stalled"}, facts: []fact{stalled, compacted, trimmed, restartedAfterDeletion},
		kafka: present, kaasd: is(""),
	},
}

var otherDifferences = []*difference{
	{
		reason: "topology descriptions (KIP-1331) need no plugin",
		api:    "StreamsGroupHeartbeat", fields: []string{"TopologyDescriptionRequired"},
		kafka: oneOf("false"), kaasd: is("true"),
	},
	{
		reason: "the size of offset metadata is checked before the membership",
		api:    "OffsetCommit", fields: errorCodeField, facts: []fact{metadataTooLarge},
		kafka: oneOf("FENCED_INSTANCE_ID", "FENCED_MEMBER_EPOCH", "ILLEGAL_GENERATION", "STALE_MEMBER_EPOCH",
			"UNKNOWN_MEMBER_ID", "UNSUPPORTED_VERSION"),
		kaasd: is("OFFSET_METADATA_TOO_LARGE"),
	},
	{
		reason: "a share group gets no records below the log start offset, even if their batch extends beyond it",
		api:    "ShareFetch", fields: []string{"Deleted"},
		kafka: present, kaasd: is(""),
	},
}

// namespaceDifferences are the cluster-wide calls, which a namespace's admin may not make.
var namespaceDifferences = []*difference{
	{
		reason: "only the operator sets the quotas of a user outside the tenant",
		api:    "AlterClientQuotas", fields: errorCodeField, facts: []fact{inNamespace, quotasOfUser},
		kafka: oneOf(""), kaasd: is(clusterWideError),
	},
	{
		reason: "only the operator sets the quotas of a client ID, so their values are not validated",
		api:    "AlterClientQuotas", fields: errorCodeField, facts: []fact{inNamespace, quotasOfClientID},
		kafka: oneOf("", "INVALID_REQUEST"), kaasd: is(clusterWideError),
	},
	{
		reason: "a member may not ask for the quotas of a user outside the tenant",
		api:    "DescribeClientQuotas", fields: errorCodeField, facts: []fact{inNamespace, quotasOfUser},
		kafka: oneOf(""), kaasd: is(clusterWideError),
	},
	{
		reason: "a member sees no quota of a client ID, unless it is for a member",
		api:    "DescribeClientQuotas", fields: []string{"Type", "Name", "Key", "Value"}, facts: []fact{inNamespace, quotasOfClientID},
		kafka: present, kaasd: is(""),
	},
	{
		reason: "only the operator creates DENY rules, because they bind the admin",
		api:    "CreateACLs", fields: errorCodeField, facts: []fact{inNamespace, denyRule},
		kafka: oneOf(""), kaasd: is(clusterWideError),
	},
}

const (
	keepsProducers       = "a restart keeps the producers whose records were deleted"
	keepsTransactions    = "a restart keeps an open transaction whose first records were deleted"
	endsInRecreatedTopic = "a V1 transaction cannot continue in a recreated topic, which would hold only its end"
	markerPasses         = "the number of passes that the cleaner needs to remove a marker differs"

	outOfOrderError  = "OUT_OF_ORDER_SEQUENCE_NUMBER"
	clusterWideError = "CLUSTER_AUTHORIZATION_FAILED"
)

func groupStays(api string) *difference {
	return &difference{
		reason: "a group stays until its transactions end, because recovery checks that it still has their offsets",
		api:    api, fields: errorCodeField, facts: []fact{groupInTransaction},
		kafka: oneOf("GROUP_ID_NOT_FOUND"), kaasd: is(""), also: []string{"State"}, drops: []objectKind{groupObject},
	}
}

// has reports whether a fact holds for a mismatch.
func (m *mismatch) has(f fact, cluster bool) bool {
	switch f {
	case inCluster:
		return cluster
	case inNamespace:
		return slices.Contains(m.kaasd.facts, f)
	}
	return slices.Contains(m.kafka.facts, f)
}

func explain(m *mismatch, cluster bool) *difference {
	absent := func(f fact) bool { return !m.has(f, cluster) }
	notImplied := func(field string) bool { return m.kaasd.fields[field] != m.kaasd.impliedValue(field) }
	_, value := m.values()
	for _, d := range differences {
		switch {
		case d.api != m.kafka.api:
		case !slices.ContainsFunc(d.fields, func(prefix string) bool { return strings.HasPrefix(m.field, prefix) }):
		case slices.ContainsFunc(d.facts, absent):
		case slices.ContainsFunc(d.also, notImplied):
		case d.kafka(m) && d.kaasd(m) == value:
			return d
		}
	}
	return nil
}

// missingRefusal returns a field that a difference of namespaceDifferences applies to, but that
// has Kafka's value. Unlike the other differences, these are required.
func missingRefusal(m *mismatch) string {
	for _, d := range namespaceDifferences {
		if d.api != m.kafka.api || slices.ContainsFunc(d.facts, func(f fact) bool { return !m.has(f, false) }) {
			continue
		}
		for _, field := range d.fields {
			each := *m
			each.field = field
			if d.kafka(&each) && d.kaasd(&each) != m.kaasd.fields[field] {
				return field
			}
		}
	}
	return ""
}

// diverged returns the objects that are in different states after a mismatch that d explains.
func (d *difference) diverged(m *mismatch) []object {
	return ofKind(objectsOf(m.kafka, m.kaasd), d.drops...)
}
