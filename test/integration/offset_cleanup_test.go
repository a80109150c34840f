package integration

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/broker/brokertest"
)

// OffsetFetch hides the offsets of a deleted topic either way.
func TestDeletedTopicFreesItsOffsets(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	dial(t, b.Plain).newTopic("t")
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Plain))
	noErrors(t, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 0, -1)
	noErrors(t, admin.CommitAllOffsets(t.Context(), "g", offsets))

	before := scrape(t, b).sum("kaasd_group_memory_bytes")
	_, err = admin.DeleteTopic(t.Context(), "t")
	noErrors(t, err)
	if after := scrape(t, b).sum("kaasd_group_memory_bytes"); after >= before {
		t.Errorf("group memory went from %g to %g bytes, want less", before, after)
	}
}
