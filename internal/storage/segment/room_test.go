package segment

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// TestReserveIsTold: who runs out of room reads how much there is, what is kept
// and what to do: at the start, and once when a write is refused.
func TestReserveIsTold(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := testOptions(c, "/data")
	o.DiskReserve = 1000
	c.SetFree(1020)
	core, logs := observer.New(zap.WarnLevel)
	s, err := Open(o, zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	if free, reserve, err := s.Room(); free != 1020 || reserve != 1000 || err != nil {
		t.Errorf("room: %d, %d, %v", free, reserve, err)
	}
	d := &diary{flush: storage.FlushInterval}
	l := openLog(t, s, d.config())
	b := numbered(0)
	for range 3 {
		if _, err := l.Append(b, noon); !errors.Is(err, vfs.ErrFull) {
			t.Errorf("append: %v", err)
		}
	}
	stop(t, s)

	c.SetFree(999)
	if s, err = Open(o, zap.New(core), nil); err != nil {
		t.Fatal(err)
	}
	stop(t, s)
	want := []told{
		{"writes are refused and reading goes on: free space is down to log.disk.reserve (make room on the disk, or lower the reserve)",
			map[string]any{"topic": "orders", "partition": int32(0), "dir": "/data", "free_bytes": int64(1020), "reserve_bytes": int64(1000), "write_bytes": int64(len(b))}},
		{"writes will be refused: less space is free than log.disk.reserve keeps (make room on the disk, or lower the reserve)",
			map[string]any{"dir": "/data", "free_bytes": int64(999), "reserve_bytes": int64(1000)}},
	}
	var got []told
	for _, e := range logs.All() {
		got = append(got, told{e.Message, e.ContextMap()})
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// told is a line of the log.
type told struct {
	Message string
	Fields  map[string]any
}

// TestFullDiskIsTold: a disk without any room is told with what to do.
func TestFullDiskIsTold(t *testing.T) {
	c := vfs.NewCrash("/data")
	core, logs := observer.New(zap.WarnLevel)
	s, err := Open(testOptions(c, "/data"), zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	l := openLog(t, s, (&diary{flush: storage.FlushInterval}).config())
	c.Fail(func(string) error { return vfs.ErrFull })
	if _, err := l.Append(numbered(0), noon.Add(time.Second)); !errors.Is(err, vfs.ErrFull) {
		t.Errorf("append: %v", err)
	}
	c.Fail(nil)
	stop(t, s)
	if n := logs.FilterMessage("writes are refused and reading goes on: the disk is full (make room on it)").Len(); n != 1 {
		t.Errorf("told %d times; the log: %v", n, logs.All())
	}
}

// TestVerifyLeavesAloneWhatIsInUse: the files of a running broker change.
func TestVerifyLeavesAloneWhatIsInUse(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, testOptions(c, "/data"))
	var taken *vfs.LockedError
	report := func(f Finding) { t.Errorf("finding %s", f) }
	if err := Verify(c, "/data", report); !errors.As(err, &taken) || err.Error() != "data folder /data is in use" {
		t.Errorf("in use: %v", err)
	}
	stop(t, s)
	before := c.Calls()
	if err := Verify(c, "/data", report); err != nil {
		t.Errorf("after the stop: %v", err)
	}
	if diff := cmp.Diff(before, c.Calls()); diff != "" {
		t.Errorf("verify changes something:\n%s", diff)
	}
}

func TestStartOnFullDisk(t *testing.T) {
	c := vfs.NewCrash("/data")
	commitMetadata := func(s *Store) {
		cfg := plain()
		cfg.Strict, cfg.Flush = true, storage.FlushAlways
		l, err := s.Open(kafka.TopicPartition{Topic: "__kaasd_metadata"}, otherID, cfg)
		must(t, err)
		must(t, l.Wait(t.Context(), appendBatch(t, l, batch(1, 0, "change")).NextOffset))
	}
	s := openStore(t, testOptions(c, "/data"))
	commitMetadata(s)
	appendBatch(t, openLog(t, s, plain()), batch(3, 0, "x"))
	stop(t, s)

	c.SetFree(0)
	c.Fail(func(call string) error {
		if strings.HasPrefix(call, "create ") {
			return vfs.ErrFull
		}
		return nil
	})
	s = openStore(t, testOptions(c, "/data"))
	if got := len(values(t, openLog(t, s, plain()), 0)); got != 3 {
		t.Errorf("read %d records, want 3", got)
	}
	commitMetadata(s)
	must(t, s.Delete(orders, ordersID))
	s.work.Wait()

	after := openStore(t, testOptions(c.AfterPowerCut(0), "/data"))
	defer stop(t, after)
	if after.Epoch() <= s.Epoch() {
		t.Errorf("leader epoch = %d, want more than %d", after.Epoch(), s.Epoch())
	}
	commitMetadata(after)
}

func TestInMemoryStoreIsBounded(t *testing.T) {
	s := openStore(t, testOptions(vfs.BoundedMemory(1<<20), "/data"))
	defer stop(t, s)
	for range 2 { // deleting the topic frees its space
		l := openLog(t, s, plain())
		for range 10 {
			appendBatch(t, l, sized(100<<10))
		}
		if _, err := l.Append(sized(100<<10), noon); kafka.CodeOf(err) != kafka.KafkaStorageError {
			t.Fatalf("append beyond the capacity: got %v, want KafkaStorageError", err)
		}
		must(t, s.Delete(orders, ordersID))
		s.work.Wait()
	}
}
