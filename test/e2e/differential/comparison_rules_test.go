//go:build e2e

package differential

import (
	"fmt"
	"testing"
)

// These tests check the comparison itself, on transcripts that no server has produced.

func TestDifferenceAllowsOnlyImpliedValue(t *testing.T) {
	const producer = "(e0, sequence 3, time t5, transaction -1)"
	tests := []struct {
		api, field          string
		facts               []fact
		kafka, right, wrong string
		implied             fields // if nil, the field is implied to be right
	}{
		{"DescribeConfigs", "segment.bytes", []fact{topicRecreated, restarted},
			"2000000/DYNAMIC_TOPIC_CONFIG", "1073741824/DEFAULT_CONFIG", "1048576/DEFAULT_CONFIG", nil},
		{"DescribeProducers", "Producer p", []fact{restartedAfterDeletion},
			"", producer, "(e0, sequence 2, time t5, transaction -1)", nil},
		{"DescribeTransactions", "Topic a", []fact{transactionLostPartition}, "[0 1]", "[1]", "[0]", nil},
		{"Fetch", "RemovableMarker 4", nil, "", "4:p/e0:commit", "4:p/e0:abort", nil},
		{"ListOffsets", "Offset", []fact{newestIsDeleted}, "2", "7", "8", nil},
		{"OffsetForLeaderEpoch", "EndOffset", nil, "9", "5", "6",
			fields{"LowestEndOffset": "5", "HighestEndOffset": "5"}},
	}
	for _, tt := range tests {
		implied := tt.implied
		if implied == nil {
			implied = fields{tt.field: tt.right}
		}
		kafka := observation{api: tt.api, facts: tt.facts, fields: fields{tt.field: tt.kafka}}
		allows := func(value string, implied fields) bool {
			kaasd := observation{api: tt.api, fields: fields{tt.field: value}, implied: implied}
			return compare([]observation{kafka}, []observation{kaasd}, true).mismatch == nil
		}
		if !allows(tt.right, implied) {
			t.Errorf("%s: the implied %s %q is rejected", tt.api, tt.field, tt.right)
		}
		if allows(tt.wrong, implied) {
			t.Errorf("%s: %s %q is allowed, want only %q", tt.api, tt.field, tt.wrong, tt.right)
		}
		if allows(tt.right, nil) {
			t.Errorf("%s: %s %q is allowed although the history does not imply it", tt.api, tt.field, tt.right)
		}
	}
}

func TestClusterWideCallsFailOnlyInNamespace(t *testing.T) {
	tests := []struct {
		api        string
		facts      []fact
		namespaced bool
		code       string
		allowed    bool
	}{
		{"AlterClientQuotas", []fact{quotasOfUser}, true, clusterWideError, true},
		{"AlterClientQuotas", []fact{quotasOfUser}, false, clusterWideError, false},
		{"AlterClientQuotas", []fact{quotasOfUser}, true, "INVALID_REQUEST", false},
		{"DescribeClientQuotas", []fact{quotasOfUser}, true, clusterWideError, true},
		{"DescribeClientQuotas", []fact{quotasOfClientID}, true, clusterWideError, false},
		{"CreateACLs", []fact{denyRule}, true, clusterWideError, true},
		{"CreateACLs", nil, true, clusterWideError, false},
		// Outside of a namespace these equal Kafka's response.
		{"AlterClientQuotas", []fact{quotasOfUser}, true, "", false},
		{"DescribeClientQuotas", []fact{quotasOfUser}, true, "", false},
		{"CreateACLs", []fact{denyRule}, true, "", false},
	}
	for _, tt := range tests {
		kafka := observation{api: tt.api, facts: tt.facts}
		kaasd := observation{api: tt.api, fields: fields{"ErrorCode": tt.code}}
		if tt.namespaced {
			kaasd.facts = []fact{inNamespace}
		}
		if got := compare([]observation{kafka}, []observation{kaasd}, false).mismatch == nil; got != tt.allowed {
			t.Errorf("%s %q, in a namespace: %t: %q is allowed: %t, want %t", tt.api, tt.facts, tt.namespaced, tt.code, got, tt.allowed)
		}
	}
}

func TestDivergenceDropsOnlyItsTopic(t *testing.T) {
	a := object{topicObject, "a"}
	b := object{topicObject, "b"}
	end := func(topic object, offset string) observation {
		return observation{api: "end of the log", objects: []object{topic}, fields: fields{"Offset": offset}}
	}
	deleteA := observation{api: "DeleteTopics", deleted: a}
	commit := func(offset int64) []observation {
		g := []object{{groupObject, "g"}}
		fetched := observation{api: "OffsetFetch", objects: g, fields: fields{"a/0": fmt.Sprint(offset)}}
		return []observation{{api: "OffsetCommit", objects: g, committed: offset}, fetched}
	}
	tests := []struct {
		name         string
		kafka, kaasd []observation // after a has diverged
		compared     int
		fails        bool
	}{
		{"same topic", []observation{end(a, "9")}, []observation{end(a, "1")}, 1, false},
		{"other topic", []observation{end(b, "9")}, []observation{end(b, "1")}, 2, true},
		{"recreated topic", []observation{deleteA, end(a, "9")}, []observation{deleteA, end(a, "1")}, 3, true},
		{"commit of the same offset", commit(4), commit(4), 3, false},
		{"commit of the log end", commit(5), commit(4), 1, false},
		{"aborted session", []observation{end(a, "9")}, []observation{{api: aborted}}, 1, true},
	}
	for _, tt := range tests {
		kafka := append([]observation{end(a, "5")}, tt.kafka...)
		kaasd := append([]observation{end(a, "4")}, tt.kaasd...)
		got := compare(kafka, kaasd, false)
		if got.compared != tt.compared || (got.mismatch != nil) != tt.fails {
			t.Errorf("%s: compared %d responses with mismatch %v, want %d and a mismatch: %t",
				tt.name, got.compared, got.mismatch, tt.compared, tt.fails)
		}
	}
}
