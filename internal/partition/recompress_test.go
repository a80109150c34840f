package partition

import (
	"strings"
	"testing"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// Any two of the batches exceed the budget, so one that kept its memory would block the next.
func TestBatchesReleaseTheirRecompressionMemory(t *testing.T) {
	f := newTwoTenants(t)
	topic := f.create("t", metadata.Origin{}, "delete")
	p, err := f.manager.Get(topic, 0)
	if err != nil {
		t.Fatal(err)
	}
	settings := topic.Settings
	settings.Compression, settings.MaxMessageBytes = "uncompressed", 100<<20
	o := AppendOptions{Topic: &settings, Now: time.Now(), Recompression: record.NewBudget(8 << 20)}
	build := func(b *record.Builder) []byte { return b.Add(o.Now.UnixMilli(), nil, make([]byte, 5<<20)).Batch() }

	rejecting := o
	rejecting.AdmitGrowth = func() error { return kafka.Errorf(kafka.NotEnoughReplicas, "full") }
	if _, _, err := p.Append(build(record.NewBuilder(record.LZ4)), rejecting); err == nil || !strings.Contains(err.Error(), "full") {
		t.Fatalf("got %v, want the error of AdmitGrowth", err)
	}
	var staged [2]TxnBatch
	for i := range staged {
		staged[i], _, err = p.Stage(build(record.NewBuilder(record.LZ4).Producer(int64(i), 0, 0).Transactional()), o)
		if err != nil || staged[i].Size() > 1<<20 {
			t.Fatalf("staged %d bytes, %v; want the batch as produced", staged[i].Size(), err)
		}
	}
	for i := range staged {
		if _, err := staged[i].Append(o.Now); err != nil {
			t.Fatal(err)
		}
	}
	if got := p.log.Size() >> 20; got != 10 {
		t.Errorf("stored %d MiB, want 10", got)
	}
}
