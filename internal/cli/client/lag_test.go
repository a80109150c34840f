package client

import (
	"maps"
	"testing"
)

func TestTopicWithAnUnreadPartitionHasNoLag(t *testing.T) {
	known := Offsets{{"a", 0}: 1, {"a", 1}: 2, {"b", 0}: 4}
	all := maps.Clone(known)
	all[TopicPartition{"b", 1}] = 0
	got := map[GroupTopic]int64{}
	addLags(got, "g", all, known.Get)
	if want := (map[GroupTopic]int64{{"g", "a"}: 3}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
