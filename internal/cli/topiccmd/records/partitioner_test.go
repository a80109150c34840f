package records

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// While partitions lack a leader, franz-go offers fewer choices than the topic has partitions.
func TestPartitionerChoosesAgainForNewBatch(t *testing.T) {
	const available, lastPartition = 4, 5
	p := partitioner{}.ForTopic("t").(partitioner)
	r := &kgo.Record{Partition: anyPartition, Context: withPartition(t.Context(), anyPartition)}
	first := p.Partition(r, available)
	r.Partition = lastPartition // franz-go stores the partition behind the first choice
	p.OnNewBatch()
	if got := p.Partition(r, available); got == first || got >= available {
		t.Errorf("got choice %d after %d, want another one below %d", got, first, available)
	}

	r = &kgo.Record{Partition: lastPartition, Context: withPartition(t.Context(), lastPartition)}
	if !p.RequiresConsistency(r) {
		t.Error("a requested partition is chosen among the available ones, want all")
	}
	if got := p.Partition(r, lastPartition+1); got != lastPartition {
		t.Errorf("got partition %d, want the requested %d", got, lastPartition)
	}
}
