package statelog

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
)

var testOptions = Options{Name: "test log", RecordOverhead: 8, Slack: 25}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openLog returns a log that never syncs on its own.
func openLog(t *testing.T, fsys vfs.FS) storage.Log {
	t.Helper()
	o := segment.DefaultOptions()
	o.FS, o.Dir = fsys, "/data"
	store, err := segment.Open(o, zap.NewNop(), nil)
	must(t, err)
	log, err := store.Open(kafka.TopicPartition{Topic: "state"}, kafka.TopicID{1}, storage.Config{Flush: storage.FlushOS, SegmentBytes: 150})
	must(t, err)
	return log
}

// put appends one record of size 10 for each byte of values.
func put(t *testing.T, l *Log, values string) error {
	for _, v := range []byte(values) {
		if _, err := l.Append(t.Context(), time.Now(), Record{[]byte("k"), []byte{v}}); err != nil {
			return err
		}
	}
	return nil
}

func replayed(t *testing.T, log storage.Log) (values string) {
	t.Helper()
	l := New(log, testOptions)
	_, err := l.Replay(t.Context(), func(r record.Record) error {
		values += string(r.Value)
		return nil
	})
	must(t, err)
	if got, want := l.Size(), int64(10*len(values)); got != want {
		t.Errorf("size after replay = %d, want %d", got, want)
	}
	return values
}

func TestSnapshotThreshold(t *testing.T) {
	log := openLog(t, vfs.Memory())
	l := New(log, testOptions)
	for _, fits := range []string{"ab", "abc"} { // thresholds of 25 and 2*10+25
		must(t, put(t, l, fits))
		if l.NeedsSnapshot() || len(l.SnapshotDue()) > 0 {
			t.Fatalf("snapshot due at size %d", l.Size())
		}
		must(t, put(t, l, "d"))
		if !l.NeedsSnapshot() {
			t.Fatalf("no snapshot due at size %d", l.Size())
		}
		<-l.SnapshotDue()
		must(t, l.Snapshot(t.Context(), func() error { return put(t, l, "S") }))
		<-l.SnapshotDue() // from the snapshot's own append
		if got := replayed(t, log); got != "S" || l.Size() != 10 {
			t.Fatalf("got %q and size %d, want only the snapshot", got, l.Size())
		}
	}
}

func TestSnapshotSurvivesPowerFailureAtEveryCall(t *testing.T) {
	for call, done := 1, false; !done; call++ {
		disk := vfs.NewCrash("/data")
		log := openLog(t, disk)
		l := New(log, testOptions)
		must(t, put(t, l, "abc"))
		must(t, log.Sync(t.Context()))
		disk.CutAt(len(disk.Calls())+call, 20)
		err := l.Snapshot(t.Context(), func() error { return put(t, l, "ST") })
		done = vfs.Exists(disk, "/data") // false once the disk has crashed
		for seed := range uint64(4) {
			got := replayed(t, openLog(t, disk.AfterPowerCut(seed)))
			if got != "ST" && (err == nil || !slices.Contains([]string{"abc", "abcS", "abcST"}, got)) {
				t.Errorf("call %d, seed %d: replayed %q after Snapshot returned %v", call, seed, got, err)
			}
		}
	}
}

func TestFailedSnapshotKeepsRecords(t *testing.T) {
	for outcome, want := range map[storagetest.Outcome]string{storagetest.FailStored: "abcS", storagetest.FailLost: "abc"} {
		log := storagetest.NewFaultyLog(openLog(t, vfs.Memory()))
		l := New(log, testOptions)
		must(t, put(t, l, "abc"))
		log.Set(storagetest.Fault{Outcome: outcome})
		err := l.Snapshot(t.Context(), func() error { return put(t, l, "S") })
		if got := replayed(t, log.Log); got != want || !errors.Is(err, storagetest.ErrCommit) {
			t.Errorf("got %q, %v; want %q and the commit error", got, err, want)
		}
		if l.NeedsSnapshot() {
			t.Error("the failed snapshot is due again immediately")
		}
	}
}

func TestSerialAppendWaitsForEarlierCommits(t *testing.T) {
	const delay = 100 * time.Millisecond
	for serial, want := range map[bool]time.Duration{false: delay, true: 3 * delay} {
		synctest.Test(t, func(t *testing.T) {
			log := storagetest.NewFaultyLog(openLog(t, vfs.Memory()))
			log.Set(storagetest.Fault{Delay: delay})
			l, start := New(log, Options{Serial: serial}), time.Now()
			must(t, put(t, l, "abc"))
			must(t, l.Wait(t.Context(), l.Offsets().End))
			if got := time.Since(start); got != want {
				t.Errorf("Serial=%v: three commits took %v, want %v", serial, got, want)
			}
		})
	}
}

func TestReplayErrorIncludesOffset(t *testing.T) {
	l := New(openLog(t, vfs.Memory()), testOptions)
	must(t, put(t, l, "12x"))
	_, err := l.Replay(t.Context(), func(r record.Record) error {
		_, err := strconv.Atoi(string(r.Value))
		return err
	})
	if !errors.Is(err, strconv.ErrSyntax) || !strings.HasPrefix(err.Error(), "offset 2: ") {
		t.Errorf("got %v, want the syntax error at offset 2", err)
	}
}
