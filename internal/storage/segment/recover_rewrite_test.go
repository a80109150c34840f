package segment

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

func TestRecoveryRewritesOnlyWhatTheCheckpointLacks(t *testing.T) {
	o, fs := backup(t, true)
	s := openStore(t, o)
	appendBatch(t, openLog(t, s, smallSegments()), batch(1, noon.UnixMilli(), "value 0"))
	kill(s)
	last := "orders-0/" + baseName(12) + logSuffix
	for _, want := range [][]string{{"write " + last + " 225+75", "sync " + last}, nil} {
		before := len(fs.Calls())
		s = openStore(t, o)
		must(t, openLog(t, s, alwaysConfig()).ready())
		got := slices.DeleteFunc(fs.Calls()[before:], func(call string) bool { return !strings.Contains(call, "-0") })
		if !slices.Equal(got, want) {
			t.Errorf("got the calls %q, want %q", got, want)
		}
		stop(t, s)
	}
}

// noFreeSpace reports a full disk.
type noFreeSpace struct{ vfs.FS }

func (noFreeSpace) Free(string) (int64, error) { return 0, nil }

func TestRewriteLeavesLinkedSegmentAlone(t *testing.T) {
	for _, full := range []bool{false, true} {
		o := testOptions(vfs.OS(), t.TempDir())
		s := openStore(t, o)
		for range 10 {
			appendBatch(t, openLog(t, s, smallSegments()), batch(1, noon.UnixMilli(), "value 0"))
		}
		kill(s)
		link := filepath.Join(t.TempDir(), "link")
		must(t, os.Link(filepath.Join(o.Dir, "orders-0", baseName(0)+logSuffix), link))
		must(t, os.Chtimes(link, time.Time{}, noon))
		before := describeFiles(t, filepath.Dir(link))
		if full {
			o.FS = noFreeSpace{o.FS}
		}
		s = openStore(t, o)
		if got := values(t, openLog(t, s, smallSegments()), 0); len(got) != 10 {
			t.Errorf("full %t: got %d records, want 10", full, len(got))
		}
		stop(t, s)
		if shared, err := o.FS.Shared(link); err != nil || shared != full {
			t.Errorf("full %t: got shared = %t, %v", full, shared, err)
		}
		if full {
			must(t, os.Chtimes(link, time.Time{}, noon))
		}
		if diff := cmp.Diff(before, describeFiles(t, filepath.Dir(link))); diff != "" {
			t.Errorf("full %t: linked file (-before +after):\n%s", full, diff)
		}
	}
}

func TestManyAppendsRequestACheckpoint(t *testing.T) {
	s := openStore(t, testOptions(vfs.Memory(), "/data"))
	defer stop(t, s)
	s.appended.Store(checkpointBytes - 100)
	for want := range 2 {
		appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 0, "value 0"))
		if got := len(s.stale); got != want {
			t.Errorf("got %d requests, want %d", got, want)
		}
	}
}

func TestShutdownDoesNotHideAFailedRecovery(t *testing.T) {
	o, fs := backup(t, true)
	s := openStore(t, o)
	appendBatch(t, openLog(t, s, smallSegments()), batch(1, 0, "x"))
	kill(s)
	failCalls(fs, "write orders-0", errDisk)
	stop(t, openStore(t, o))
	fs.Fail(nil)
	if got := openLog(t, openStore(t, o), smallSegments()).Offsets().End; got != 16 {
		t.Errorf("the log ends at %d, want 16", got)
	}
}

func TestRetriedDeleteRecordsIsDurable(t *testing.T) {
	o, fs := backup(t, true)
	for _, fault := range []error{errDisk, nil} {
		failCalls(fs, "syncdir orders-0", fault)
		s := openStore(t, o)
		if _, err := openLog(t, s, smallSegments()).DeleteRecords(t.Context(), 2); (err == nil) != (fault == nil) {
			t.Fatalf("got %v, want %v", err, fault)
		}
		kill(s)
	}
	o.FS = fs.AfterPowerCut(0)
	wantStart(t, openLog(t, openStore(t, o), smallSegments()), 2)
}

func TestShutdownNotesAFailedSyncOnceTheDiskIsBack(t *testing.T) {
	o, fs := backup(t, true)
	o.BootID = "same"
	s := openStore(t, o)
	appendBatch(t, openLog(t, s, smallSegments()), batch(1, 0, "x"))
	failCalls(fs, "sync", errDisk)
	s.commitDirty()
	fs.Fail(nil)
	terminate(s)
	o.FS = fs.AfterPowerCut(0)
	if !openStore(t, o).MayHaveLostWrites() {
		t.Error("the loss is not reported")
	}
}

func TestOnlyDamageThatNoKillLeavesShowsLostWrites(t *testing.T) {
	hole := func(b []byte) []byte { clear(b[len(b)-20:]); return b }
	for name, tt := range map[string]struct {
		damage               func([]byte) []byte
		always, reboot, want bool
	}{
		"interrupted append":  {damage: func(b []byte) []byte { return b[:len(b)-1] }},
		"hole":                {damage: hole, want: true},
		"unacknowledged hole": {damage: hole, always: true, reboot: true},
		"bad block":           {damage: hole, always: true, want: true},
	} {
		o := testOptions(vfs.Memory(), "/data")
		o.BootID = "same"
		o.FlushAlways = tt.always
		s := openStore(t, o)
		produceSequence(t, s, 1, 0, kafka.NoError)
		produceSequence(t, s, 1, 1, kafka.NoError)
		kill(s)
		edit(t, o.FS, firstSegment, tt.damage)
		if tt.reboot {
			o.BootID = "next"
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

func TestRecoveryVerifiesWhatItHasRewritten(t *testing.T) {
	o := killed(t)
	file, err := o.FS.OpenWrite(firstSegment)
	must(t, err)
	evicted := false
	o.FS = vfs.ObserveReads(o.FS, func(n int) error {
		if evicted || n != 6*75 { // the scan's first read has the whole segment
			return nil
		}
		evicted = true
		_, err := file.WriteAt(make([]byte, 75), 2*75)
		return err
	})
	if got := openLog(t, openStore(t, o), smallSegments()).Offsets().End; got != 2 {
		t.Errorf("the log ends at %d, want 2", got)
	}
}

// A backup's files are new or linked, and a copy of a linked one would defeat the link.
func TestRecoveryOfABackupRewritesNothing(t *testing.T) {
	o, fs := backup(t, false)
	lose(t, o, checkpointFile)
	source, err := vfs.ReadFile(fs, "/data/"+propertiesFile, maxSmallFileBytes)
	must(t, err)
	failCalls(fs, "write orders-0/"+baseName(12)+logSuffix, errDisk)
	must(t, RecoverCopy(allShared{fs}, o.Dir, source))
}

// After a failed first append, the checkpoint has a log that is empty and was never synced.
func TestTopicIDOfLogThatWasCheckpointedEmptyIsSynced(t *testing.T) {
	fs := vfs.NewCrash("/data")
	o := testOptions(fs, "/data")
	s := openStore(t, o)
	failCalls(fs, "write orders-0/0", errDisk)
	if _, err := openLog(t, s, defaultConfig()).Append(batch(1, 0, "x"), noon); err == nil {
		t.Fatal("the append did not fail")
	}
	fs.Fail(nil)
	must(t, s.checkpoint())
	kill(s)
	s = openStore(t, o)
	appendBatch(t, openLog(t, s, defaultConfig()), batch(1, 0, "x"))
	stop(t, s)
	if id, err := readMetadata(fs.AfterPowerCut(0), "/data/orders-0"); err != nil || id != ordersID {
		t.Errorf("got topic ID %s and %v, want %s", id, err, ordersID)
	}
}

// The first sync after a restart can report a writeback error of the killed broker. The log gets two attempts after
// the one beside the other logs.
func TestRecoveryOutlivesOneFailedSync(t *testing.T) {
	for failures, wantOnline := range map[int]bool{1: true, 2: true, 3: false} {
		o, fs := backup(t, true)
		s := openStore(t, o)
		appendBatch(t, openLog(t, s, smallSegments()), batch(1, noon.UnixMilli(), "value 0"))
		kill(s)
		left := failures
		fs.Fail(func(call string) error {
			if call != "sync orders-0/"+baseName(12)+logSuffix || left == 0 {
				return nil
			}
			left--
			return errDisk
		})
		s = openStore(t, o)
		_, err := openLog(t, s, smallSegments()).Append(batch(1, noon.UnixMilli(), "value 0"), noon)
		if online := err == nil; online != wantOnline {
			t.Fatalf("%d failed syncs: got %v, want online = %t", failures, err, wantOnline)
		}
		if !wantOnline {
			continue
		}
		stop(t, s)
		o.FS = fs.AfterPowerCut(0)
		if got := values(t, openLog(t, openStore(t, o), smallSegments()), 0); len(got) != 17 {
			t.Errorf("got %d records after a power cut, want 17", len(got))
		}
	}
}
