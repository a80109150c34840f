package segment

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

func badBlock(t *testing.T) (Options, *vfs.Crash, []byte) {
	fs := vfs.NewCrash("/data")
	o := testOptions(fs, "/data")
	o.FlushAlways = true
	tail := damageThirdBatch(t, o, 5, 100)
	fs = fs.AfterKill()
	o.FS = fs
	return o, fs, tail
}

// damageThirdBatch writes batches, restarts, writes one more, and kills the store. It then zeroes the
// third header, and returns the segment from there on.
func damageThirdBatch(t *testing.T, o Options, batches, size int) (tail []byte) {
	b := batch(1, 0, strings.Repeat("x", size))
	s := openStore(t, o)
	for range batches {
		appendBatch(t, openLog(t, s, defaultConfig()), b)
	}
	stop(t, s)
	s = openStore(t, o)
	appendBatch(t, openLog(t, s, defaultConfig()), b)
	kill(s)
	edit(t, o.FS, firstSegment, func(data []byte) []byte {
		tail = data[2*len(b):]
		clear(tail[:30])
		return data
	})
	return tail
}

// wantTailKept looks for tail in the segments and the .cut files.
func wantTailKept(t *testing.T, fsys vfs.FS, tail []byte) {
	t.Helper()
	names := slices.Concat(filesWithSuffix(t, fsys, logSuffix), filesWithSuffix(t, fsys, cutSuffix))
	for _, name := range names {
		data, err := vfs.ReadFile(fsys, "/data/orders-0/"+name, 1<<30)
		must(t, err)
		if bytes.HasSuffix(data, tail) {
			return
		}
	}
	t.Fatalf("none of %q has the %d bytes after the damage", names, len(tail))
}

func TestBadBlockKeepsTheWholeTail(t *testing.T) {
	soak.RacedInSoak(t)
	o := testOptions(vfs.Memory(), "/data")
	tail := damageThirdBatch(t, o, 66, 1<<20)
	s := openStore(t, o)
	defer stop(t, s)
	wantTailKept(t, o.FS, tail)
	if got := openLog(t, s, defaultConfig()).Offsets().End; got != 66 {
		t.Errorf("the log ends at %d, want 66", got)
	}
}

func TestBadBlockOnFullDiskWaitsForSpace(t *testing.T) {
	o, fs, tail := badBlock(t)
	fs.SetFree(int64(len(tail)) - 1)
	l := openLog(t, openStore(t, o), defaultConfig())
	if err := l.ready(); !errors.Is(err, vfs.ErrFull) {
		t.Errorf("got %v, want a full disk", err)
	}
	fs.SetFree(1 << 30)
	must(t, l.ready())
	wantTailKept(t, fs, tail)
}

func TestBadBlockKeepsAnEarlierCutFile(t *testing.T) {
	soak.RacedInSoak(t)
	o := killed(t)
	var tails [][]byte
	for range 2 {
		edit(t, o.FS, firstSegment, func(b []byte) []byte { clear(b[:30]); tails = append(tails, b); return b })
		edit(t, o.FS, secondSegment, func(b []byte) []byte { tails = append(tails, b); return b })
		s := openStore(t, o)
		for range 10 {
			appendBatch(t, openLog(t, s, smallSegments()), batch(1, noon.UnixMilli(), "another"))
		}
		kill(s)
	}
	for _, tail := range tails {
		wantTailKept(t, o.FS, tail)
	}
}

func TestBadBlockInInternalLogIsNotCut(t *testing.T) {
	o, _ := backup(t, false)
	edit(t, o.FS, "/data/__kaasd_groups-0/"+baseName(12)+logSuffix, func(b []byte) []byte { b[75+7]++; return b })
	l, err := openStore(t, o).Open(groupLog, otherID, smallSegments())
	must(t, err)
	if _, err := l.Epochs(); err == nil || !strings.Contains(err.Error(), "at byte 75") {
		t.Errorf("got %v, want an error that names the damage", err)
	}
}
