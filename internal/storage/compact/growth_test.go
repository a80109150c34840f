package compact

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
)

// growingBatch has two records of one key. The second value repeats itself at a distance that the
// producer's zstd window covers and the broker's does not, so the cleaned batch is 1.2 MiB larger.
func growingBatch(t *testing.T) (b record.Batch, value []byte) {
	noise := make([]byte, 1200<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	value = slices.Concat(noise, make([]byte, 1<<20), noise)
	plain := record.NewBuilder(record.None).Add(0, []byte("k"), []byte("old")).Add(0, []byte("k"), value).Batch()
	encoder, err := zstd.NewWriter(nil, zstd.WithWindowSize(4<<20), zstd.WithEncoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	b = encoder.EncodeAll(plain[record.HeaderSize:], bytes.Clone(plain[:record.HeaderSize]))
	b[22] |= byte(record.Zstd)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b, value
}

// batchLog has one batch, which takes a minute to write.
type batchLog struct {
	slowLog
	batch    record.Batch
	writeErr error
}

func (l *batchLog) State(context.Context, time.Time) (State, error) {
	progress := Progress{FirstDirty: l.cleaned.Load(), Horizon: record.NoHorizon}
	return State{Progress: progress, Segments: []Segment{{Next: 2, Size: 1}}}, nil
}

func (l *batchLog) Batches(Segment, int64, []byte) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) { yield(l.batch, nil) }
}

func (l *batchLog) Replace(_ context.Context, _ []Segment, _ []byte, content Content) error {
	_, err := content(func(b record.Batch) error {
		time.Sleep(time.Minute)
		l.batch = bytes.Clone(b)
		return l.writeErr
	})
	return err
}

func TestGrowingBatchesShareABudgetAndAreAllCleaned(t *testing.T) {
	batch, value := growingBatch(t)
	for name, tt := range map[string]struct {
		budget          int64
		writeErr        error
		passes, minutes int
	}{
		"two fit":       {budget: 3 << 20, passes: 3, minutes: 2},
		"none fits":     {budget: 100 << 10, passes: 3, minutes: 3},
		"failed writes": {budget: 100 << 10, writeErr: errors.New("disk is full"), minutes: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logs []Log
				for range 3 {
					logs = append(logs, &batchLog{batch: batch, writeErr: tt.writeErr})
				}
				c := NewCleaner(func() []Log { return logs }, zap.NewNop(), prometheus.NewRegistry())
				c.Configure(Options{
					Threads: 3, Backoff: time.Hour, KeyMapBytes: 1 << 20, LoadFactor: 0.9, BytesPerSecond: 1e12,
					MemoryBytes: 1 << 20, DecompressionBytes: tt.budget,
				})
				began := time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				passes := c.Round(ctx, time.Now)
				if minutes := int(time.Since(began).Minutes()); passes != tt.passes || minutes != tt.minutes {
					t.Errorf("got %d passes in %d minutes, want %d in %d", passes, minutes, tt.passes, tt.minutes)
				}
				if held := testutil.ToFloat64(c.metrics.memory); held != 0 {
					t.Errorf("got %g bytes in use, want 0", held)
				}
				for _, log := range logs {
					wantOnlyValue(t, log.(*batchLog).batch, value)
				}
			})
		})
	}
}

func wantOnlyValue(t *testing.T, b record.Batch, value []byte) {
	t.Helper()
	if err := b.Check(); err != nil || b.Count() != 1 {
		t.Fatalf("got %d records and error %v, want 1", b.Count(), err)
	}
	for r, err := range b.Records() {
		if err != nil || !bytes.Equal(r.Value, value) {
			t.Errorf("got a value of %d bytes and error %v, want the newest", len(r.Value), err)
		}
	}
}
