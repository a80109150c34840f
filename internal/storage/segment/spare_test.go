package segment

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/storage/vfs"
)

const spareName = "/data/wal/" + spareFile

func TestReplayFitsAFullDisk(t *testing.T) {
	const partitions = 700 // they need more than the first step
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	commitAll(t, openTopicOf(t, s, limitedLedger(), "orders", partitions, alwaysConfig()), strings.Repeat("x", vfs.BlockSize))
	killIdle(s)
	c = c.AfterPowerCut(0)
	c.Fill()
	s = openStore(t, alwaysOptions(c))
	for _, l := range openTopicOf(t, s, limitedLedger(), "orders", partitions, alwaysConfig()) {
		if got := values(t, l, 0); len(got) != 1 {
			t.Fatalf("%v: got %d records, want 1", l.tp, len(got))
		}
	}
}

func TestWALTakesNothingWithoutSpaceForItsReplay(t *testing.T) {
	c := vfs.NewCrash("/data")
	failCalls(c, "allocate", vfs.ErrFull)
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "first")
	killIdle(s)
	c = c.AfterPowerCut(0)
	c.Fill()
	if got := values(t, openLog(t, openStore(t, alwaysOptions(c)), alwaysConfig()), 0); len(got) != 1 {
		t.Errorf("got %q, want one record", got)
	}
}

func TestWALWorksWithoutFallocate(t *testing.T) {
	c := vfs.NewCrash("/data")
	failCalls(c, "allocate", errors.ErrUnsupported)
	s := openStore(t, alwaysOptions(c))
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "first")
	if walBytes(t, c) == 0 {
		t.Error("the commit has not used the WAL")
	}
}

func TestOnlyTheMetadataGetsTheSpareSpace(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := alwaysOptions(c)
	o.DiskReserve = 0
	s := openStore(t, o)
	config := alwaysConfig()
	config.Strict = true
	metadata, err := s.Open(metadataLog, otherID, config)
	must(t, err)
	c.Fill()
	if _, err := openLog(t, s, alwaysConfig()).Append(batch(1, 0, "x"), noon); !errors.Is(err, vfs.ErrFull) {
		t.Errorf("got %v for a topic, want %v", err, vfs.ErrFull)
	}
	for range 5 { // the other program goes on writing
		c.Fill()
		commitAll(t, []*Log{metadata.(*Log)}, strings.Repeat("x", vfs.BlockSize))
	}
}

// Each start finds the disk full, and so does the metadata log after it.
func TestRestartsKeepSpaceForTheMetadata(t *testing.T) {
	c := vfs.NewCrash("/data")
	config := alwaysConfig()
	config.Strict = true
	for run, end := range []func(*Store){terminate, terminate, killIdle, terminate} {
		s := openStore(t, alwaysOptions(c))
		if run > 0 {
			c.Fill()
		}
		metadata, err := s.Open(metadataLog, otherID, config)
		must(t, err)
		commitAll(t, []*Log{metadata.(*Log)}, strings.Repeat("x", vfs.BlockSize))
		end(s)
		c = c.AfterKill()
		c.Fill()
	}
}

func TestSpareFileComesOutOfTheReserve(t *testing.T) {
	c := vfs.NewCrash("/data")
	o := alwaysOptions(c)
	o.DiskReserve = 256 << 20
	c.SetFree(1 << 20)
	s := openStore(t, o)
	for _, free := range []int64{100 << 20, 200 << 20} {
		c.SetFree(free)
		s.checkFiles()
		if got, want := vfs.Exists(c, spareName), free > o.DiskReserve/2; got != want {
			t.Errorf("with %d bytes free: got a spare file = %t, want %t", free, got, want)
		}
	}
}

func TestVanishedSpareFileIsCreatedAgain(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	must(t, c.Remove(spareName))
	s.checkFiles()
	commitAll(t, []*Log{openLog(t, s, alwaysConfig())}, "first")
	if !vfs.Exists(c.AfterPowerCut(0), spareName) {
		t.Error("the file is still missing")
	}
}

func TestUnusedLogComesBackOnceTheDiskHasSpace(t *testing.T) {
	c := killedWithCopies(t).AfterPowerCut(0)
	synctest.Test(t, func(t *testing.T) {
		failCalls(c, "write orders-0/", vfs.ErrFull)
		o := alwaysOptions(c)
		o.MaxUnwrittenBytes = minBufferBytes // no buffer fits
		s := openStore(t, o)
		go s.runCheckpoints(t.Context())
		wantOfflineLogs(t, s, "without space", 1)
		c.Fail(nil)
		time.Sleep(s.o.CheckpointInterval + time.Second)
		wantOfflineLogs(t, s, "with space", 0)
	})
}

func TestRecordsAreServedWithoutSpaceForTheirIndexes(t *testing.T) {
	c := vfs.NewCrash("/data")
	config := alwaysConfig()
	config.SegmentBytes = 100
	s := openStore(t, alwaysOptions(c))
	for _, value := range allFour {
		commitAll(t, []*Log{openLog(t, s, config)}, value)
	}
	killIdle(s)
	c = c.AfterPowerCut(0)
	failCalls(c, "write orders-0/"+baseName(0)+indexSuffix, vfs.ErrFull)
	s = openStore(t, alwaysOptions(c))
	if got := values(t, openLog(t, s, config), 0); !slices.Equal(got, allFour) {
		t.Errorf("got %q, want %q", got, allFour)
	}
	wantIntact(t, c, allFour...)
}

func TestInternalLogsGetScarceSpaceFirst(t *testing.T) {
	c := vfs.NewCrash("/data")
	s := openStore(t, alwaysOptions(c))
	groups, err := s.Open(groupLog, otherID, alwaysConfig())
	must(t, err)
	commitAll(t, append(openTopicOf(t, s, limitedLedger(), "Orders", 50, alwaysConfig()), groups.(*Log)), "x")
	killIdle(s)
	c = c.AfterPowerCut(0)
	must(t, vfs.WriteFile(c, spareName, make([]byte, 10*vfs.BlockSize)))
	c.Fill()
	s = openStore(t, alwaysOptions(c))
	groups, err = s.Open(groupLog, otherID, alwaysConfig())
	must(t, err)
	if got := values(t, groups, 0); len(got) != 1 || s.OfflineLogs() == 0 {
		t.Errorf("got %q and %d offline logs, want the record and some", got, s.OfflineLogs())
	}
}
