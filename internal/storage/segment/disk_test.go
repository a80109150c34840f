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

// Low disk space is logged at startup and on the first rejected write.
func TestDiskReserveIsLogged(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := testOptions(c, "/data")
	o.DiskReserve = 1000
	c.SetFree(1020)
	core, logs := observer.New(zap.WarnLevel)
	s, err := Open(o, zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	if free, reserve, err := s.FreeSpace(); free != 1020 || reserve != 1000 || err != nil {
		t.Errorf("FreeSpace = %d, %d, %v; want 1020, 1000", free, reserve, err)
	}
	d := &workload{flush: storage.FlushInterval}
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
	want := []logLine{
		{"rejecting writes: free space has reached log.disk.reserve (free disk space or lower the reserve)" + totalAdvice,
			map[string]any{"topic": "orders", "partition": int32(0), "dir": "/data", "free_bytes": int64(1020), "reserve_bytes": int64(1000), "write_bytes": int64(len(b))}},
		{"writes will be rejected: free space is below log.disk.reserve (free disk space or lower the reserve)" + totalAdvice,
			map[string]any{"dir": "/data", "free_bytes": int64(999), "reserve_bytes": int64(1000)}},
	}
	var got []logLine
	for _, e := range logs.All() {
		got = append(got, logLine{e.Message, e.ContextMap()})
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestSharesOfTheReserve(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := testOptions(c, "/data")
	o.DiskReserve = 10_000
	s := openStore(t, o)
	defer stop(t, s)
	topic := openLog(t, s, defaultConfig())
	groups, err := s.Open(kafka.TopicPartition{Topic: "__kaasd_groups"}, otherID, defaultConfig())
	must(t, err)
	size, now := int64(len(batch(1, 0, "x"))), noon
	for free, want := range map[int64][3]bool{
		10_000 + size:     {true, true, true},
		10_000 + size - 1: {false, true, true},
		5_000 + size:      {false, true, true},
		5_000 + size - 1:  {false, false, true},
	} {
		c.SetFree(free)
		accepts := func(l storage.Log, o storage.AppendOptions) bool {
			now = now.Add(freeSpaceTTL)
			_, err := l.AppendWith(batch(1, 0, "x"), now, o)
			return err == nil
		}
		plain, reserved := storage.AppendOptions{}, storage.AppendOptions{UseReserve: true}
		if got := [3]bool{accepts(topic, plain), accepts(groups, plain), accepts(groups, reserved)}; got != want {
			t.Errorf("%d bytes free: topic, internal log and marker accepted = %v, want %v", free, got, want)
		}
	}
}

type logLine struct {
	Message string
	Fields  map[string]any
}

func TestFullDiskIsLogged(t *testing.T) {
	c := vfs.NewCrash("/data")
	core, logs := observer.New(zap.WarnLevel)
	s, err := Open(testOptions(c, "/data"), zap.New(core), nil)
	if err != nil {
		t.Fatal(err)
	}
	l := openLog(t, s, (&workload{flush: storage.FlushInterval}).config())
	c.Fail(func(string) error { return vfs.ErrFull })
	if _, err := l.Append(numbered(0), noon.Add(time.Second)); !errors.Is(err, vfs.ErrFull) {
		t.Errorf("append: %v", err)
	}
	c.Fail(nil)
	stop(t, s)
	if n := logs.FilterMessage("rejecting writes: the disk is full (free disk space; with data.dir=:memory:, delete records or raise memory.limit)" + totalAdvice).Len(); n != 1 {
		t.Errorf("logged %d times, want 1: %v", n, logs.All())
	}
}

func TestVerifyRejectsLockedDir(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, testOptions(c, "/data"))
	var locked *vfs.LockedError
	report := func(f Finding) { t.Errorf("finding %s", f) }
	if _, err := Verify(c, "/data", report); !errors.As(err, &locked) || err.Error() != "data directory /data is in use" {
		t.Errorf("in use: %v", err)
	}
	stop(t, s)
	before := c.Calls()
	if _, err := Verify(c, "/data", report); err != nil {
		t.Errorf("after the stop: %v", err)
	}
	if diff := cmp.Diff(before, c.Calls()); diff != "" {
		t.Errorf("Verify modified the directory:\n%s", diff)
	}
}

func TestStartOnFullDisk(t *testing.T) {
	c := vfs.NewCrash("/data")
	commitMetadata := func(s *Store) {
		cfg := defaultConfig()
		cfg.Strict, cfg.Flush = true, storage.FlushAlways
		l, err := s.Open(kafka.TopicPartition{Topic: "__kaasd_metadata"}, otherID, cfg)
		must(t, err)
		must(t, l.Wait(t.Context(), appendBatch(t, l, batch(1, 0, "change")).NextOffset))
	}
	s := openStore(t, testOptions(c, "/data"))
	commitMetadata(s)
	appendBatch(t, openLog(t, s, defaultConfig()), batch(3, 0, "x"))
	stop(t, s)

	c.SetFree(0)
	c.Fail(func(call string) error {
		if strings.HasPrefix(call, "create ") {
			return vfs.ErrFull
		}
		return nil
	})
	s = openStore(t, testOptions(c, "/data"))
	if got := len(values(t, openLog(t, s, defaultConfig()), 0)); got != 3 {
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
		l := openLog(t, s, defaultConfig())
		for range 10 {
			appendBatch(t, l, batchOfSize(100<<10))
		}
		if _, err := l.Append(batchOfSize(100<<10), noon); kafka.CodeOf(err) != kafka.KafkaStorageError {
			t.Fatalf("append beyond the capacity: got %v, want KafkaStorageError", err)
		}
		must(t, s.Delete(orders, ordersID))
		s.work.Wait()
	}
}

func TestTotalWarnsIfOldSegmentsLeaveTooLittleRoom(t *testing.T) {
	size := numbered(0).Size()
	total := 64 * size
	for _, test := range []struct {
		name                    string
		totalWhileWriting, free int64
		want                    int
	}{
		{"one old segment", 0, 50 * size, 1},
		{"room for the whole total", 0, 70 * size, 0},
		{"segments under the total", total, 50 * size, 0},
	} {
		c := vfs.NewCrash("/data")
		o := testOptions(c, "/data")
		o.DiskReserve = 0
		config := (&workload{flush: storage.FlushInterval}).config()
		config.SegmentBytes = 1 << 30
		config.Total = &storage.Total{}
		config.Total.Bytes.Store(test.totalWhileWriting)
		core, logs := observer.New(zap.WarnLevel)
		open := func() (*Store, storage.Log) {
			s, err := Open(o, zap.New(core), nil)
			if err != nil {
				t.Fatal(err)
			}
			return s, openLog(t, s, config)
		}
		s, l := open()
		for i := range 50 {
			if _, err := l.Append(numbered(i), noon); err != nil {
				t.Fatal(err)
			}
		}
		stop(t, s)

		config.Total.Bytes.Store(total)
		s, _ = open()
		c.SetFree(test.free)
		s.WarnIfTotalDoesNotFit(total)
		stop(t, s)
		if got := logs.FilterMessageSnippet("writes can be rejected").Len(); got != test.want {
			t.Errorf("%s: got %d warnings, want %d", test.name, got, test.want)
		}
	}
}
