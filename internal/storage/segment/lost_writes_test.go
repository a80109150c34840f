package segment

import (
	"errors"
	"testing"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

func produceSequence(t *testing.T, s *Store, producerID int64, sequence int32, want kafka.Code) {
	t.Helper()
	b := record.NewBuilder(record.None).Producer(producerID, 0, sequence).Add(noon.UnixMilli(), nil, nil).Batch()
	if _, err := openLog(t, s, defaultConfig()).Append(b, noon); kafka.CodeOf(err) != want {
		t.Errorf("producer %d, sequence %d: got %v, want %s", producerID, sequence, err, want)
	}
}

func TestIdleProducerResumesAfterFurtherRestarts(t *testing.T) {
	o := testOptions(vfs.Memory(), "/data")
	s := openStore(t, o)
	produceSequence(t, s, 1, 0, kafka.NoError)
	produceSequence(t, s, 2, 0, kafka.NoError)
	stop(t, s)
	s = openStore(t, o)
	produceSequence(t, s, 1, 5, kafka.OutOfOrderSequenceNumber) // nothing was lost
	stop(t, s)

	must(t, MarkRestored(o.FS, o.Dir, func(string) error { return nil }))
	s = openStore(t, o)
	must(t, s.AcknowledgeLostWrites())
	produceSequence(t, s, 1, 5, kafka.NoError)
	stop(t, s)
	s = openStore(t, o)
	produceSequence(t, s, 1, 10, kafka.OutOfOrderSequenceNumber)
	produceSequence(t, s, 2, 10, kafka.NoError)
	stop(t, s)
}

func TestProducerResumesAfterItsSyncedBatchesAreLost(t *testing.T) {
	o := testOptions(vfs.Memory(), "/data")
	s := openStore(t, o)
	produceSequence(t, s, 1, 0, kafka.NoError)
	size := openLog(t, s, defaultConfig()).Size()
	produceSequence(t, s, 1, 1, kafka.NoError)
	stop(t, s)
	shorten(t, o, orders, 0, int(size))
	s = openStore(t, o)
	produceSequence(t, s, 1, 2, kafka.NoError)
	stop(t, s)
}

func TestLogBelowItsCheckpointShowsLostWrites(t *testing.T) {
	for name, tt := range map[string]struct{ snapshot, always, interrupted, want bool }{
		"killed":          {},
		"volume snapshot": {snapshot: true, want: true},
		"second start":    {snapshot: true, interrupted: true, want: true},
		"never committed": {snapshot: true, always: true},
	} {
		fs := vfs.NewCrash("/data")
		o := testOptions(fs, "/data")
		o.BootID = "same"
		o.FlushAlways = tt.always
		s := openStore(t, o)
		produceSequence(t, s, 1, 0, kafka.NoError)
		must(t, openLog(t, s, defaultConfig()).Sync(t.Context()))
		produceSequence(t, s, 1, 1, kafka.NoError)
		must(t, s.checkpoint())
		o.FS = fs.AfterKill()
		if tt.snapshot {
			o.FS = fs.AfterPowerCut(0)
		}
		if tt.interrupted {
			first := o
			first.Topics = func(*Store) ([]Topic, error) { return nil, errInjected }
			if _, err := Open(first, nop, nil); err == nil {
				t.Fatal("the first start was not interrupted")
			}
		}
		s = openStore(t, o)
		if got := s.MayHaveLostWrites(); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
		if tt.want {
			produceSequence(t, s, 1, 2, kafka.NoError)
		}
	}
}

func TestRepairedLossIsNotFoundAgain(t *testing.T) {
	fs := vfs.NewCrash("/data")
	o := testOptions(fs, "/data")
	o.BootID = "same"
	s := openStore(t, o)
	produceSequence(t, s, 1, 0, kafka.NoError)
	must(t, openLog(t, s, defaultConfig()).Sync(t.Context()))
	produceSequence(t, s, 1, 1, kafka.NoError)
	must(t, s.checkpoint())
	o.FS = fs.AfterPowerCut(0)
	s = openStore(t, o)
	must(t, s.AcknowledgeLostWrites())
	kill(s)
	if openStore(t, o).MayHaveLostWrites() {
		t.Error("a kill before the next checkpoint counts as a power failure")
	}
}

func TestMarkRestoredIsExclusiveAndDurable(t *testing.T) {
	o, fs := backup(t, true)
	must(t, MarkRestored(fs, o.Dir, func(string) error {
		if err := fs.Locked("/data/LOCK"); err == nil {
			t.Error("a broker can start while the directory is being marked")
		}
		return nil
	}))
	o.FS = fs.AfterPowerCut(0)
	if s := openStore(t, o); !s.MayHaveLostWrites() {
		t.Error("the mark is lost")
	}
	err := MarkRestored(o.FS, o.Dir, func(string) error { return nil })
	if _, locked := errors.AsType[*vfs.LockedError](err); !locked {
		t.Errorf("marking a directory in use: got %v, want a lock error", err)
	}
}
