package wal

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/storage/vfs"
)

func never() bool { return false }

// newBusyWriter returns a Writer with three files at most, as soon as it wants one prepared. copies is what want expects.
func newBusyWriter(t *testing.T, c *vfs.Crash) (w *Writer, l *fakeLog, copies []string) {
	t.Helper()
	allow := func(int64) error { return nil }
	w = NewWriter(Options{FS: c, Dir: "/wal", Epoch: 7, MaxBytes: 3 * (MaxGroupBytes + 2*busyBytes), Allocate: allow, Hold: allow})
	w.maxFiles, w.fileBytes = 3, 2*busyBytes
	l = &fakeLog{}
	for !w.WantsFile() {
		if l.next*blockSize > busyBytes {
			t.Fatal("a busy WAL wants no file")
		}
		copies = append(copies, commitSmall(t, w, l))
	}
	if got := l.next * blockSize; got < busyBytes-blockSize {
		t.Fatalf("the WAL wants a file after %d bytes, want %d", got, busyBytes)
	}
	return w, l, copies
}

// commitSmall commits a group of one block.
func commitSmall(t *testing.T, w *Writer, l *fakeLog) string {
	t.Helper()
	must(t, commit(w, l, bytes.Repeat([]byte("x"), 100)))
	return fmt.Sprintf("%d xxxxxx", l.next-1)
}

func TestCommitsWriteNoZerosOnceFilesArePrepared(t *testing.T) {
	c := vfs.NewCrash("/wal")
	w, l, copies := newBusyWriter(t, c)
	for range 1000 { // they reach the third file
		if w.WantsFile() {
			must(t, w.Prepare(never))
		}
		before := len(c.Calls())
		copies = append(copies, commitSmall(t, w, l))
		if calls := c.Calls()[before:]; len(calls) != 2 && l.next > 400 {
			t.Fatalf("commit %d: got the calls %q, want a write and a sync", l.next, calls)
		}
	}
	if err := w.Prepare(never); !errors.Is(err, ErrFull) || w.WantsFile() {
		t.Errorf("got %v for a fourth file, want %v", err, ErrFull)
	}
	want(t, c, copies...)
}

func TestCommitDoesNotTakeAFileThatIsBeingPrepared(t *testing.T) {
	c := vfs.NewCrash("/wal")
	w, l, copies := newBusyWriter(t, c)
	w.Seal()
	must(t, w.Prepare(func() bool {
		copies = append(copies, commitSmall(t, w, l))
		return false
	}))
	want(t, c, copies...)
}

func TestInterruptedPreparationCostsNothing(t *testing.T) {
	for _, calls := range []int{1, 2, 3, 4, 5, 40, 69} {
		c := vfs.NewCrash("/wal")
		w, _, copies := newBusyWriter(t, c)
		c.CutAt(len(c.Calls())+calls, 100)
		_ = w.Prepare(never) // the cut can fail it
		want(t, c, copies...)
	}
}

func TestFileWithoutItsZerosStillTakesGroups(t *testing.T) {
	c := vfs.NewCrash("/wal")
	w, l, copies := newBusyWriter(t, c)
	writes := 0
	c.Fail(func(call string) error {
		if strings.HasPrefix(call, "write ") {
			writes++
		}
		if writes > 5 {
			return vfs.ErrFull
		}
		return nil
	})
	must(t, w.Prepare(never))
	c.Fail(nil)
	w.Seal()
	want(t, c, append(copies, commitSmall(t, w, l))...)
}

func TestLargerGroupsWriteTheirOwnZeros(t *testing.T) {
	allow := func(int64) error { return nil }
	w, l := NewWriter(Options{FS: vfs.NewCrash("/wal"), Dir: "/wal", MaxBytes: MaxBytes, Allocate: allow, Hold: allow}), &fakeLog{}
	for i := range 2 * busyBytes / (16 << 10) {
		must(t, commit(w, l, make([]byte, []int{100, 32 << 10}[i%2])))
		if w.WantsFile() {
			t.Fatalf("the WAL wants a file after %d groups", i+1)
		}
	}
}
