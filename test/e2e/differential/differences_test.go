//go:build e2e

package differential

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A fact is a circumstance of a request that an intended difference can depend on.
type fact string

const (
	inCluster                     fact = "in a cluster"
	restarted                     fact = "after a restart"
	crashed                       fact = "after a crash"
	asGuest                       fact = "from guestHost"
	afterRetry                    fact = "the transactional producer has sent an old batch since its last new one"
	outOfOrder                    fact = "not the producer's next batch"
	stableBelowStart              fact = "Kafka's last stable offset is below its log start offset"
	latestStable                  fact = "lookup of the last stable offset"
	transactional                 fact = "transactional"
	topicRecreated                fact = "the topic was recreated"
	compacted                     fact = "the cleaner has run"
	markersPurged                 fact = "compacted with delete.retention.ms=0"
	restartedAfterDeletion        fact = "restarted without a producer snapshot above the log start offset"
	restartedInDeletedTransaction fact = "restarted in a transaction whose first record was deleted"
	beforeAbortable               fact = "Produce before v11"
	protocolV1                    fact = "transaction protocol V1"
	protocolV2                    fact = "transaction protocol V2"
	transactionLostPartition      fact = "a partition of the transaction was deleted"
	partitionLost                 fact = "this partition was deleted during the transaction"
	groupInTransaction            fact = "an open transaction has committed offsets to the group"
	newestIsDeleted               fact = "Kafka finds the largest timestamp below the log start offset"
	timedOutBeforeRestart         fact = "the producer's epoch ended with a timeout before a restart"
	supersededBeforeRestart       fact = "the producer wrote a later batch before a restart"
)

// A difference is a mismatch that is intended. It applies if all of its conditions hold.
type difference struct {
	reason string
	api    string
	fields []string // prefixes of field names
	facts  []fact
	values func(kafka, kaasd string) bool // nil allows any
	// diverges is set if the systems are in different states afterwards. The rest of the
	// history is then not compared.
	diverges bool
}

// differences is the list of all intended differences. Those that users can notice are
// also in docs/reference/compatibility.md.
//
// These others would end many histories, so sessions even them out:
//
//   - Kafka skips an epoch when InitProducerId aborts a transaction. Clients take whichever
//     epoch they are given (epochName).
//   - An invalid V2 batch does not add its partition, which needs no marker (write).
//   - Producers expire by the time of their last write, so a backfill stays idempotent
//     (commonSettings).
//   - An empty share group without delivery state is deleted, because it holds nothing
//     (setUpGroups).
//   - A streams member may still own a task that a recreated topic lacks (streamsBeat).
//   - Leader epochs, assignments and error messages are the broker's choice
//     (incidentalFields, assignorChoices).
var differences = []*difference{
	{
		reason: registersAhead + ", so a new coordinator adds them to the open transaction",
		api:    "DescribeTransactions", fields: []string{"Topic "}, facts: []fact{inCluster, restarted},
		values: listsMoreInKaasd, diverges: true,
	},
	{
		reason: registersAhead + ", so a new coordinator presumes that a V2 transaction is open",
		api:    "DescribeTransactions", fields: []string{"State"}, facts: []fact{inCluster, restarted, protocolV2},
		values: are("CompleteCommit", "Ongoing"), diverges: true,
	},
	{
		reason: "a transaction does not write to __consumer_offsets",
		api:    "DescribeTransactions", fields: []string{"Topic __consumer_offsets"},
	},
	{
		reason: "a deleted partition needs no marker, so it is no longer part of the transaction",
		api:    "DescribeTransactions", fields: []string{"Topic "}, facts: []fact{transactionLostPartition},
	},
	groupStays("DescribeGroups"),
	groupStays("ConsumerGroupDescribe"),
	groupStays("StreamsGroupDescribe"),
	{
		reason: "the response to a duplicate batch omits its timestamp",
		api:    "Produce", fields: []string{"LogAppendTime"}, facts: []fact{retry},
		values: func(_, kaasd string) bool { return kaasd == "-1" },
	},
	{
		reason: "the number of passes that the cleaner needs to remove a marker differs",
		api:    "Fetch", fields: []string{"Markers"}, facts: []fact{markersPurged},
	},
	{
		reason: "a lookup by time finds a marker until the cleaner has removed it",
		api:    "ListOffsets", fields: []string{"Offset", "Timestamp"}, facts: []fact{markersPurged},
		values: func(kafka, kaasd string) bool { return strings.Contains(kafka+kaasd, ofMarker) },
	},
	{
		reason: "topology descriptions (KIP-1331) need no plugin",
		api:    "StreamsGroupHeartbeat", fields: []string{"TopologyDescriptionRequired"}, values: are("false", "true"),
	},
	{
		reason: "a V1 transaction cannot continue in a recreated topic, which would hold only its end",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{protocolV1, partitionLost},
		values: func(_, kaasd string) bool {
			return kaasd == "TRANSACTION_ABORTABLE" || kaasd == "INVALID_TXN_STATE"
		},
		diverges: true,
	},
	{
		reason: "Produce before v11 gets no TRANSACTION_ABORTABLE, which its clients do not know",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{beforeAbortable},
		values: are("TRANSACTION_ABORTABLE", "INVALID_TXN_STATE"),
	},
	{
		reason: "a recreated topic gets no marker for a transaction that wrote to its predecessor",
		api:    "end of the log", fields: []string{"Offset"}, facts: []fact{partitionLost},
		values:   func(kafka, kaasd string) bool { return number(kafka) == number(kaasd)+1 },
		diverges: true,
	},
	{
		reason: "retries of the last five batches are recognized after a restart, not only of the last one",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{retry, supersededBeforeRestart},
		values: are("OUT_OF_ORDER_SEQUENCE_NUMBER", ""),
	},
	{
		reason: "a batch is validated before the coordinator is asked about its transaction",
		api:    "Produce", fields: []string{"ErrorCode"},
		values: func(kafka, kaasd string) bool {
			return slices.Contains(transactionErrors, kafka) && slices.Contains(invalidBatchErrors, kaasd)
		},
	},
	{
		reason: "the size of offset metadata is checked before the membership",
		api:    "OffsetCommit", fields: []string{"ErrorCode"},
		values: func(kafka, kaasd string) bool { return kafka != "" && kaasd == "OFFSET_METADATA_TOO_LARGE" },
	},
	{
		reason: "a restart does not give a recreated topic the configs of its predecessor",
		api:    "DescribeConfigs", fields: slices.Collect(maps.Keys(topicConfigs)), facts: []fact{topicRecreated, restarted},
		values: func(kafka, kaasd string) bool {
			return strings.HasSuffix(kafka, "/DYNAMIC_TOPIC_CONFIG") && strings.HasSuffix(kaasd, "/DEFAULT_CONFIG")
		},
		diverges: true,
	},
	{
		reason: "permission to delete on the cluster does not override the ACLs of a topic",
		api:    "DeleteTopics", fields: []string{"ErrorCode"}, facts: []fact{asGuest},
		values:   func(_, kaasd string) bool { return kaasd == "TOPIC_AUTHORIZATION_FAILED" },
		diverges: true,
	},
	{
		reason: "a retry that begins a transaction does not make the next batch look out of order",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{inOrder, afterRetry},
		values: are("OUT_OF_ORDER_SEQUENCE_NUMBER", ""), diverges: true,
	},
	{
		reason: "the last stable offset is never below the log start offset",
		api:    "Fetch", fields: []string{"LastStableOffset"}, facts: []fact{stableBelowStart}, values: lowerInKafka,
	},
	{
		reason: "the last stable offset is never below the log start offset",
		api:    "ListOffsets", fields: []string{"Offset"}, facts: []fact{stableBelowStart, latestStable}, values: lowerInKafka,
	},
	{
		reason: "a deleted record does not have the largest timestamp",
		api:    "ListOffsets", fields: []string{"Offset", "Timestamp"}, facts: []fact{newestIsDeleted},
	},
	{
		reason: "a producer can recover from a timeout (KIP-588) also after a restart",
		api:    "InitProducerID", fields: []string{"ErrorCode"}, facts: []fact{timedOutBeforeRestart},
		values: are("PRODUCER_FENCED", ""), diverges: true,
	},
	{
		reason: "a share group gets no records below the log start offset, even if their batch extends beyond it",
		api:    "ShareFetch", fields: []string{"Deleted"},
		values: func(_, kaasd string) bool { return kaasd == "" },
	},
	{
		reason: "a share group gets new records also after compaction, DeleteRecords and a restart",
		api:    aborted, fields: []string{"Cause"}, facts: []fact{compacted, restartedAfterDeletion},
		values: are("timed out waiting for the last record", ""), diverges: true,
	},
	{
		reason: keepsTransactions,
		api:    "Fetch", fields: []string{"LastStableOffset"}, facts: []fact{restartedInDeletedTransaction},
		values: func(kafka, kaasd string) bool { return lowerInKafka(kaasd, kafka) }, diverges: true,
	},
	{
		reason: keepsTransactions,
		api:    "DescribeProducers", fields: []string{"Producer "}, facts: []fact{restartedInDeletedTransaction},
		values: func(_, kaasd string) bool { return kaasd != "" && !strings.HasSuffix(kaasd, "transaction -1)") }, diverges: true,
	},
	{
		reason: keepsProducers,
		api:    "DescribeProducers", fields: []string{"Producer "}, facts: []fact{restartedAfterDeletion},
		values: func(kafka, kaasd string) bool {
			return kafka == "" || strings.Contains(kafka, "sequence -1,") && kaasd != ""
		},
	},
	{
		reason: keepsProducers + ", also one that had only a marker, which the cleaner removed",
		api:    "DescribeProducers", fields: []string{"Producer "}, facts: []fact{markersPurged, crashed},
		values: func(kafka, kaasd string) bool { return kafka == "" && strings.Contains(kaasd, "sequence -1,") },
	},
	{
		reason: "a crash keeps a producer's last timestamp even if compaction has removed that record",
		api:    "DescribeProducers", fields: []string{"Producer "}, facts: []fact{compacted, crashed},
		values: timestampLowerInKafka,
	},
	{
		reason: keepsProducers + ", so a retry is not appended again",
		api:    "Produce", fields: []string{"BaseOffset"}, facts: []fact{restartedAfterDeletion, retry},
		values: func(kafka, kaasd string) bool { return lowerInKafka(kaasd, kafka) }, diverges: true,
	},
	{
		reason: keepsProducers + ", so the retry of a deleted batch is recognized after newer ones",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{restartedAfterDeletion, retry},
		values: are("OUT_OF_ORDER_SEQUENCE_NUMBER", ""),
	},
	{
		reason: keepsProducers + ", so a wrong sequence or epoch is rejected",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{restartedAfterDeletion, outOfOrder},
		values: func(kafka, kaasd string) bool {
			return kafka == "" && (kaasd == "OUT_OF_ORDER_SEQUENCE_NUMBER" || kaasd == "INVALID_PRODUCER_EPOCH")
		},
		diverges: true,
	},
	{
		reason: keepsProducers + ", so a transactional producer can continue",
		api:    "Produce", fields: []string{"ErrorCode"}, facts: []fact{restartedAfterDeletion, transactional},
		values: are("OUT_OF_ORDER_SEQUENCE_NUMBER", ""), diverges: true,
	},
	{
		reason: "a cluster moves partitions by itself, which ends an epoch",
		api:    "OffsetForLeaderEpoch", fields: []string{"EndOffset"}, facts: []fact{inCluster},
	},
}

const (
	keepsProducers    = "a restart keeps the producers whose records were deleted"
	keepsTransactions = "a restart keeps an open transaction whose first records were deleted"
	registersAhead    = "a cluster registers the participants of the previous transaction ahead"
)

// lastTimestamp matches the timestamp of a producer whose last batch has generated ones.
var lastTimestamp = regexp.MustCompile(`time t(\d+),`)

// timestampLowerInKafka compares two producers, which must be equal otherwise.
func timestampLowerInKafka(kafka, kaasd string) bool {
	inKafka := lastTimestamp.FindStringSubmatch(kafka)
	inKaasd := lastTimestamp.FindStringSubmatch(kaasd)
	if inKafka == nil || inKaasd == nil {
		return false
	}
	return lowerInKafka(inKafka[1], inKaasd[1]) && strings.Replace(kafka, inKafka[0], inKaasd[0], 1) == kaasd
}

// listsMoreInKaasd compares two lists of partitions, such as "[0 1]".
func listsMoreInKaasd(kafka, kaasd string) bool {
	items := func(list string) []string { return strings.Fields(strings.Trim(list, "[]")) }
	return !slices.ContainsFunc(items(kafka), func(p string) bool { return !slices.Contains(items(kaasd), p) })
}

func lowerInKafka(kafka, kaasd string) bool { return number(kafka) < number(kaasd) }

var transactionErrors = []string{"INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_ID_MAPPING", "INVALID_TXN_STATE", "TRANSACTION_ABORTABLE"}

func number(text string) int {
	n, _ := strconv.Atoi(text) // a missing field is 0
	return n
}

func groupStays(api string) *difference {
	return &difference{
		reason: "a group stays until its transactions end, because recovery checks that it still has their offsets",
		api:    api, fields: []string{"ErrorCode"}, facts: []fact{groupInTransaction},
		values: are("GROUP_ID_NOT_FOUND", ""), diverges: true,
	}
}

// are matches one pair of values. The empty string is a missing field, or no error.
func are(kafka, kaasd string) func(string, string) bool {
	return func(a, b string) bool { return a == kafka && b == kaasd }
}

func explain(m *mismatch, cluster bool) *difference {
	holds := func(f fact) bool { return slices.Contains(m.kafka.facts, f) || f == inCluster && cluster }
	for _, d := range differences {
		switch {
		case d.api != m.kafka.api:
		case !slices.ContainsFunc(d.fields, func(prefix string) bool { return strings.HasPrefix(m.field, prefix) }):
		case slices.ContainsFunc(d.facts, func(f fact) bool { return !holds(f) }):
		case d.values == nil || d.values(m.kafka.fields[m.field], m.kaasd.fields[m.field]):
			return d
		}
	}
	return nil
}
