package integration

import (
	"slices"
	"strings"
)

// recordedDifference lists exchanges in which kaasd's response has a different shape
// from that of Apache Kafka 4.4.0.
type recordedDifference struct {
	ids string
	why string
}

// differenceReason returns why an exchange is expected to differ, or "" if it must
// match.
func differenceReason(id string) string {
	for _, d := range slices.Concat(intendedDifferences, unreproducibleExchanges) {
		if slices.Contains(strings.Fields(d.ids), id) {
			return d.why
		}
	}
	return ""
}

// intendedDifferences are deliberate. Those that an application or a tool can notice are also in
// docs/reference/compatibility.md.
//
// The comments of the handlers name further differences, and these remain (Kafka's behavior in parentheses):
//
//   - A batch with kafka.KeepOffsetsTag may have no producer ID, needs AlterConfigs on the topic, and gets
//     OFFSET_OUT_OF_RANGE unless the log ends at its base offset (the tag is ignored).
//   - The last fetched epoch, which only followers send, is ignored (checked for divergence).
//   - A Fetch without partitions gets no session (an empty one). One of an unknown or unauthorized partition
//     closes its session (the partition is kept), and another user's session is FETCH_SESSION_ID_NOT_FOUND (served).
//   - A duplicate item in a describe, find or delete request gets one result, at the first position (usually two).
//   - Metadata for a topic with neither name nor ID is UNKNOWN_TOPIC_ID for that topic (UNKNOWN_SERVER_ERROR).
//   - CreateTopics accepts __transaction_state and __share_group_state, as Kafka does before it needs them,
//     but they stay empty.
//   - A successful SCRAM change has a message if the user can also log in through the credentials file or the
//     configuration. A restart after deleting a SCRAM credential keeps the others (they can be lost).
//   - A pending member ID (KIP-394) lasts for the session timeout, but at most a minute (no such bound).
//   - An empty protocol type or name in SyncGroup is ignored (compared with the group's).
//   - InitProducerId with kafka.DeleteTransactionalIDTimeout needs Alter on the cluster (the timeout is rejected).
//   - The broker name 01 or +1 in a config request is INVALID_REQUEST (it means broker 1).
var intendedDifferences = []recordedDifference{
	{"10.6-10", "there is no share coordinator"},
	{"22.5-4 22.5-5 24.0-2 24.3-10 24.5-2 26.5-2", "markers precede the response, so there is no CONCURRENT_TRANSACTIONS"},
	{"27.2-3", "WriteTxnMarkers accepts only aborts"},
	{"0.9-5", "an unknown codec is INVALID_RECORD, not UNKNOWN_SERVER_ERROR"},
	{"0.9-14", "data that does not decompress is rejected with 87 (INVALID_RECORD)"},
	{"0.9-16", "the response to an invalid batch omits the log start offset"},
	{"0.9-19", "the response to a duplicate batch omits its timestamp"},
	{"0.7-8", "null records are INVALID_RECORD; Kafka does not respond"},
	{"3.0-2 3.0-3 3.6-7 3.13-5", "the response that triggers auto-creation describes the topic"},
	{"3.1-7", "a request during authentication closes the connection without a response"},
	{"19.7-20", "colliding topic names within one request are rejected"},
	{"44.1-10", "an invalid operation is INVALID_REQUEST for every resource"},
	{"74.0-1 74.0-2 74.1-1 74.1-2 74.1-4 74.1-9", "the recorded broker had client metrics and group configs"},
	{"51.0-1", "both mechanisms of a user may be set at once"},
}

// unreproducibleExchanges depend on transient state of the recorded broker.
var unreproducibleExchanges = []recordedDifference{
	{"0.8-1 0.9-1 0.11-9 8.10-3 9.10-3 10.6-4 10.6-5 10.6-6 10.6-7 22.4-6 22.4-10 22.5-3", "the recorded broker was starting"},
	{"1.11-4 1.11-10 1.16-2 28.4-2 28.4-3 61.0-3 65.0-4", "the response depends on earlier transactions"},
	{"0.13-4", "the recorded broker was deleting the topic"},
	{"1.9-5 1.11-8 19.7-10 20.6-7 37.3-7", "the recorded client was throttled"},
	{"43.1-4", "the recorded request timed out"},
	{"0.9-9 0.9-10 1.17-4 1.18-2 1.18-7 47.0-2", "the response depends on earlier requests; see TestCompatibilityCases"},
}
