package segment

import (
	"bytes"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// understatingLog stores compressed batches with a wrong MaxTimestamp.
type understatingLog struct {
	storage.Log
	header func(record.Batch) int64
}

func (l understatingLog) Append(b record.Batch, now time.Time) (storage.Appended, error) {
	if b.Codec() != record.None {
		binary.BigEndian.PutUint64(b[35:], uint64(l.header(b)))
		binary.BigEndian.PutUint32(b[17:], b.Sum())
	}
	return l.Log.Append(b, now)
}

// eachLegacyLog fills a log as an earlier release would, for each kind of wrong
// header and of shutdown, and passes it to check two restarts later.
func eachLegacyLog(t *testing.T, c storage.Config, fill func(*testing.T, storage.Log), check func(*testing.T, *Log)) {
	for name, header := range map[string]func(record.Batch) int64{
		"unset":   func(record.Batch) int64 { return -1 },
		"zero":    func(record.Batch) int64 { return 0 },
		"too low": record.Batch.BaseTimestamp,
	} {
		for how, shutdown := range map[string]func(testing.TB, *Store){"stopped": stop, "killed": func(_ testing.TB, s *Store) { kill(s) }} {
			t.Run(name+"/"+how, func(t *testing.T) {
				o := testOptions(vfs.Memory(), "/data")
				s := openStore(t, o)
				fill(t, understatingLog{openLog(t, s, c), header})
				shutdown(t, s)
				edit(t, o.FS, "/data/"+propertiesFile, func(b []byte) []byte {
					return b[:bytes.Index(b, []byte("validated.epoch"))]
				})
				shutdown(t, openStore(t, o))
				s = openStore(t, o)
				defer stop(t, s)
				check(t, openLog(t, s, c))
			})
		}
	}
}

func TestRetentionUsesRecordTimestampsOfLegacyBatches(t *testing.T) {
	c := smallSegments()
	c.RetentionAge = time.Hour
	old := noon.Add(-58 * time.Minute).UnixMilli()
	eachLegacyLog(t, c, func(t *testing.T, l storage.Log) {
		appendBatch(t, l, batch(1, old, "x"))
		for range 10 {
			appendBatch(t, l, record.NewBuilder(record.Gzip).Add(old, nil, nil).Add(noon.UnixMilli(), nil, nil).Batch())
		}
	}, func(t *testing.T, l *Log) {
		l.retain(t.Context(), noon.Add(59*time.Minute))
		wantStart(t, l, 0)
		l.retain(t.Context(), noon.Add(61*time.Minute))
		wantStart(t, l, 21)
	})
}

func TestLookupsFindLegacyBatches(t *testing.T) {
	c := defaultConfig()
	c.SegmentBytes, c.IndexIntervalBytes = 1000, 150
	var all []modelRecord
	eachLegacyLog(t, c, func(t *testing.T, l storage.Log) {
		all = nil
		for i := range int64(40) {
			first, second := 1000+i*10, 1000+i*10+i%7*9
			appendBatch(t, l, record.NewBuilder(record.Codec(i%3)).Add(first, nil, nil).Add(second, nil, nil).Batch())
			all = append(all, modelRecord{2 * i, first}, modelRecord{2*i + 1, second})
		}
		appendBatch(t, l, record.NewBuilder(record.Gzip).Add(1, nil, nil).Add(1500, nil, nil).Add(1450, nil, nil).Batch())
		all = append(all, modelRecord{80, 1}, modelRecord{81, 1500}, modelRecord{82, 1450})
	}, func(t *testing.T, l *Log) {
		for _, start := range []int64{0, 33, 82} {
			_, err := l.DeleteRecords(t.Context(), start)
			must(t, err)
			for ts := int64(990); ts < 1520; ts += 13 {
				if got, err := l.OffsetFor(t.Context(), ts); err != nil || got != firstSince(all, ts, start) {
					t.Fatalf("OffsetFor(%d) = %+v, %v; want %+v", ts, got, err, firstSince(all, ts, start))
				}
			}
			if got, err := l.MaxTimestamp(t.Context()); err != nil || got != newestOf(all, start) {
				t.Fatalf("MaxTimestamp = %+v, %v; want %+v", got, err, newestOf(all, start))
			}
		}
		appendBatch(t, l, batch(1, 2000, "after the upgrade"))
		if got, err := l.OffsetFor(t.Context(), 1600); err != nil || got.Offset != 83 {
			t.Errorf("OffsetFor(1600) = %+v, %v; want offset 83", got, err)
		}
	})
}

func TestRecentLookupSkipsOldLegacySegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, testOptions(vfs.Memory(), "/data"))
		defer stop(t, s)
		s.validatedEpoch = s.epoch + 1
		c := defaultConfig()
		c.SegmentAge = time.Hour
		l := openLog(t, s, c)
		for range 2 {
			time.Sleep(24 * time.Hour)
			appendBatch(t, l, batch(1, time.Now().UnixMilli(), "x"))
		}
		if got, err := l.OffsetFor(t.Context(), time.Now().UnixMilli()); err != nil || got.Offset != 1 {
			t.Errorf("OffsetFor(now) = %+v, %v; want offset 1", got, err)
		}
		if l.segments()[0].legacy.Load() != nil {
			t.Error("the lookup scanned a segment from the day before")
		}
	})
}
