package compact

import (
	"context"
	"iter"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/tenant"
)

// slowLog has empty segments that each take a minute to replace.
type slowLog struct {
	Log
	holding  *tenant.Holding
	since    time.Time // of its first record
	segments atomic.Int64
	cleaned  atomic.Int64
}

func (l *slowLog) State(context.Context, time.Time) (State, error) {
	s := State{Progress: Progress{FirstDirty: l.cleaned.Load(), Horizon: record.NoHorizon}}
	s.Config = storage.Config{Holding: l.holding, Compaction: storage.Compaction{MaxLag: time.Millisecond}}
	for base := range l.segments.Load() {
		s.Segments = append(s.Segments, Segment{Base: base, Next: base + 1, Size: 1, FirstTimestamp: l.since.UnixMilli()})
	}
	return s, nil
}

func (*slowLog) Partition() (tp kafka.TopicPartition) { return tp }
func (*slowLog) Prepare() (map[int64]bool, error)     { return nil, nil }

func (*slowLog) Aborted(context.Context, Segment) ([]storage.AbortedTxn, error) { return nil, nil }

func (*slowLog) Batches(Segment, int64, []byte) iter.Seq2[record.Batch, error] {
	return func(func(record.Batch, error) bool) {}
}

func (*slowLog) Replace(ctx context.Context, _ []Segment, _ []byte, _ Content) error {
	ctxtime.Sleep(ctx, time.Minute)
	return ctx.Err()
}

func (l *slowLog) SaveProgress(p Progress) error {
	l.cleaned.Store(p.FirstDirty)
	return nil
}

func TestLongPassDoesNotBlockOtherLogs(t *testing.T) {
	for _, tt := range []struct {
		name, user string
		threads    int
		cleaned    int64
	}{
		{"free thread", "alice", 2, 1},
		{"yield to another tenant", "bob", 1, 1},
		{"no yield to the same tenant", "alice", 1, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ledger := tenant.New(zap.NewNop())
				long := &slowLog{holding: ledger.OpenTopic("long", tenant.Owner{User: "alice"}), since: time.Now().Add(-time.Second)}
				short := &slowLog{holding: ledger.OpenTopic("short", tenant.Owner{User: tt.user}), since: time.Now()}
				long.segments.Store(60)
				c := NewCleaner(func() []Log { return []Log{long, short} }, zap.NewNop(), prometheus.NewRegistry())
				// A pass that yields during a survey finds the queue empty. The long pass yields on
				// the minute, and no survey of the first 8 minutes falls on one.
				c.Configure(Options{Threads: tt.threads, Backoff: 13 * time.Second, KeyMapBytes: 1 << 20, LoadFactor: 0.9, BytesPerSecond: 1e9, MemoryBytes: 1 << 20})
				go c.Run(t.Context())

				time.Sleep(5 * time.Minute)
				short.segments.Store(1)
				time.Sleep(3 * time.Minute)
				if got := short.cleaned.Load(); got != tt.cleaned || long.cleaned.Load() != 0 {
					t.Errorf("during the long pass: the short log is cleaned up to %d, want %d", got, tt.cleaned)
				}
				var delay dto.Metric
				if err := c.metrics.delay.Write(&delay); err != nil || delay.GetGauge().GetValue() < 7*60 {
					t.Errorf("got a delay of %g s and error %v, want about 8 minutes", delay.GetGauge().GetValue(), err)
				}
				time.Sleep(time.Hour)
				if long.cleaned.Load() != 60 || short.cleaned.Load() != 1 {
					t.Errorf("finally cleaned up to %d and %d, want 60 and 1", long.cleaned.Load(), short.cleaned.Load())
				}
			})
		})
	}
}

func TestRoundEndsWithPassThatEndsDuringSurvey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &slowLog{since: time.Now().Add(-time.Second)}
		// Each survey outlasts a pass, and the first two find a new segment.
		logs := func() []Log {
			time.Sleep(90 * time.Second)
			log.segments.Store(min(log.segments.Load()+1, 2))
			return []Log{log}
		}
		c := NewCleaner(logs, zap.NewNop(), prometheus.NewRegistry())
		c.Configure(Options{Threads: 1, KeyMapBytes: 1 << 20, LoadFactor: 0.9, BytesPerSecond: 1e9, MemoryBytes: 1 << 20})
		if got := c.Round(t.Context(), time.Now); got != 1 {
			t.Errorf("got %d passes, want 1", got)
		}
	})
}
