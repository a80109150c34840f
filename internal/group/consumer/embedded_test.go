package consumer

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func FuzzEmbeddedProtocolMatchesKmsg(f *testing.F) {
	for version := range int16(4) {
		f.Add((&kmsg.ConsumerMemberMetadata{Version: version, Topics: []string{"t"}, Rack: new("r"),
			OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: []int32{1}}}}).AppendTo(nil))
	}
	f.Add((&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{1}}}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		if got := new(embeddedSubscription); decodeEmbedded(data, got) == nil {
			var want kmsg.ConsumerMemberMetadata
			if err := want.ReadFrom(data); err != nil || !slices.Equal(got.topics, want.Topics) || len(got.owned) != len(want.OwnedPartitions) {
				t.Errorf("got %+v, want %+v, %v", got, want, err)
			}
		}
		if got := new(embeddedAssignment); decodeEmbedded(data, got) == nil {
			var want kmsg.ConsumerMemberAssignment
			if err := want.ReadFrom(data); err != nil || len(got.assigned) != len(want.Topics) || !slices.Equal(got.userData, want.UserData) {
				t.Errorf("got %+v, want %+v, %v", got, want, err)
			}
		}
	})
}
