package vfs

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
)

func mustWrite(t *testing.T, fsys FS, name string, data []byte) File {
	t.Helper()
	f, err := fsys.OpenWrite(name)
	if err == nil {
		_, err = f.WriteAt(data, 0)
	}
	if err = errors.Join(err, fsys.SyncDir(parent(name))); err != nil {
		t.Fatal(err)
	}
	return f
}

func filled(blocks int) []byte { return bytes.Repeat([]byte{1}, blocks*BlockSize) }

func TestFailedFlushLosesABlockOfAnotherFile(t *testing.T) {
	holed := slices.Concat(filled(1), make([]byte, BlockSize), filled(1))
	for evicts, cached := range map[bool][]byte{false: filled(3), true: holed} {
		c := NewCrash("/data")
		victim, flusher := mustWrite(t, c, "/data/victim", filled(3)), mustWrite(t, c, "/data/flusher", nil)
		c.FailFlush(FailedFlush{Evicts: evicts, Loses: func(b Block) bool { return b == Block{"/data/victim", BlockSize} }})
		if first, second := flusher.Sync(), victim.Sync(); first == nil || second != nil {
			t.Fatalf("got %v and %v, want an error only for the first sync", first, second)
		}
		for fsys, want := range map[*Crash][]byte{c: cached, c.AfterPowerCut(0): holed} {
			if got, _ := ReadFile(fsys, "/data/victim", 1<<20); !bytes.Equal(got, want) {
				t.Errorf("evicts = %t, %s: got other content than expected", evicts, fsys.BootID())
			}
		}
	}
}

func TestSalvageLosesOnlyTheUnreadableBlock(t *testing.T) {
	c := NewCrash("/data")
	f := mustWrite(t, c, "/data/f", filled(3)[10:])
	c.MakeUnreadable(Block{"/data/f", BlockSize})
	if _, err := f.ReadAt(make([]byte, 1), 0); !IsUnreadable(err) {
		t.Errorf("got %v beside the block, want EIO for its whole folio", err)
	}
	got, err := SalvageFile(c, "/data/f", 1<<20)
	if want := slices.Concat(filled(1), make([]byte, BlockSize), filled(1)[10:]); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d bytes and %v, want zeros only in the second block", len(got), err)
	}
	if _, err := f.WriteAt([]byte{1}, BlockSize); !IsUnreadable(err) {
		t.Errorf("got %v for a part of the block, want EIO", err)
	}
	mustWrite(t, c, "/data/f", filled(2))
	if _, err := ReadFile(c, "/data/f", 1<<20); err != nil {
		t.Errorf("got %v after the block was written whole", err)
	}
}

func TestDirectReadOfTheLastBlock(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	f := mustWrite(t, OS(), name, append(filled(1), "tail"...))
	defer f.Close()
	block := make([]byte, BlockSize)
	if n, _ := f.ReadDirect(block, BlockSize); string(block[:n]) != "tail" {
		t.Errorf("got %q, want the tail", block[:n])
	}
}

func TestFilledDiskGivesOnlyWhatIsFreed(t *testing.T) {
	c := NewCrash("/data")
	spare := mustWrite(t, c, "/data/spare", nil)
	if err := errors.Join(spare.Allocate(BlockSize), spare.Sync()); err != nil {
		t.Fatal(err)
	}
	c = c.AfterPowerCut(0)
	c.Fill()
	if err := WriteFile(c, "/data/f", []byte{1}); !errors.Is(err, ErrFull) {
		t.Errorf("got %v, want %v", err, ErrFull)
	}
	if err := errors.Join(c.Remove("/data/spare"), WriteFile(c, "/data/f", []byte{1})); err != nil {
		t.Error(err)
	}
	if err := c.MkdirAll("/data/dir"); !errors.Is(err, ErrFull) {
		t.Errorf("got %v for a second block, want %v", err, ErrFull)
	}
}

func TestRemovalsPersistInAnyOrder(t *testing.T) {
	c := NewCrash("/data")
	mustWrite(t, c, "/data/a", nil)
	mustWrite(t, c, "/data/b", nil)
	if err := errors.Join(c.Remove("/data/a"), c.Remove("/data/b")); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for seed := range uint64(100) {
		names, _ := c.AfterPowerCut(seed).ReadDir("/data")
		seen[fmt.Sprint(names)] = true
	}
	if len(seen) != 4 {
		t.Errorf("got the listings %v, want all four", seen)
	}
}

func TestQuickRestartMakesNothingDurable(t *testing.T) {
	c := NewCrash("/data")
	mustWrite(t, c, "/data/f", filled(1))
	restarted := c.AfterQuickRestart()
	cut := restarted.AfterPowerCut(0)
	before, _ := restarted.Stat("/data/f")
	after, err := cut.Stat("/data/f")
	if before != BlockSize || after != 0 || errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %d bytes, and then %d and %v, want a block and then an empty file", before, after, err)
	}
	if restarted.BootID() != c.BootID() || cut.BootID() == c.BootID() {
		t.Errorf("got the boot IDs %s, %s and %s, want only the last to differ", c.BootID(), restarted.BootID(), cut.BootID())
	}
}

func TestHangDelaysWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewCrash("/data")
		resume := c.Hang()
		go func() { _ = WriteFile(c, "/data/f", nil) }()
		synctest.Wait()
		during := Exists(c, "/data/f")
		resume()
		synctest.Wait()
		if after := Exists(c, "/data/f"); during || !after {
			t.Errorf("got the file during the hang = %t and after it = %t", during, after)
		}
	})
}
