package txn

import (
	"errors"
	"math"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/metadata"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func TestProducerIDGaps(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := segment.DefaultOptions()
	o.FS, o.Dir, o.DiskReserve = vfs.Memory(), "/data", 0
	store, err := segment.Open(o, zap.NewNop(), nil)
	check(err)
	log, err := store.Open(metadata.LogPartition, metadata.LogID, metadata.LogConfig())
	check(err)
	meta, err := metadata.Open(t.Context(), log, metadata.Options{}, zap.NewNop(), prometheus.NewRegistry())
	check(err)

	for _, reserved := range []int64{0, 1 << 62, math.MaxInt64 - 2*minGap} {
		_, err := meta.Commit(t.Context(), metadata.ProducerIDsReserved{Next: reserved})
		check(err)
		first, err := NewProducerIDs(meta).Next(t.Context())
		check(err)
		if gap := first - reserved; gap < minGap || gap > minGap+1<<44 {
			t.Errorf("first ID after %d = %d, want a gap of 2^32 to 2^44", reserved, first)
		}
		if reserved > 0 {
			continue
		}
		ids := NewProducerIDs(meta)
		first, err = ids.Next(t.Context())
		check(err)
		for i := range int64(blockSize) {
			if id, err := ids.Next(t.Context()); id != first+i+1 {
				t.Fatalf("ID %d after %d = %d, %v; want no second gap", i+1, first, id, err)
			}
		}
	}
	if id, err := NewProducerIDs(meta).Next(t.Context()); !errors.Is(err, errNoProducerIDs) {
		t.Errorf("at the end of the range: got %d, %v; want an error", id, err)
	}
}
