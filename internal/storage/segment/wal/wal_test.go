package wal

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
)

var orders = kafka.TopicPartition{Topic: "orders", Partition: 3}

type fakeLog struct {
	synced, next int64
	offline      bool
}

func (l *fakeLog) SyncedTo() (int64, bool) { return l.synced, l.offline }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newWriter returns a Writer with two files of three blocks and a header.
func newWriter(fsys vfs.FS) *Writer {
	allow := func(int64) error { return nil }
	return NewWriter(Options{FS: fsys, Dir: "/wal", Epoch: 7, MaxBytes: 128 << 10, Allocate: allow, Hold: allow})
}

func commit(w *Writer, l *fakeLog, data []byte) error {
	var g Group
	e := Entry{TopicPartition: orders, ID: kafka.TopicID{1}, Base: l.next, Next: l.next + 1, Size: len(data)}
	l.next++
	if err := g.Add(l, e, func(batches []byte) error { copy(batches, data); return nil }); err != nil {
		return err
	}
	return w.Commit(&g)
}

func release(t *testing.T, w *Writer) {
	t.Helper()
	w.Seal()
	must(t, w.Release(func() error { return nil }))
}

// want checks the first bytes of each copy after a power cut, and that there is no damage.
func want(t *testing.T, c *vfs.Crash, want ...string) {
	t.Helper()
	contents, err := Read(c.AfterPowerCut(0), "/wal", 7)
	must(t, err)
	defer contents.Close()
	var got []string
	for _, copies := range contents.Logs {
		for _, copied := range copies.List {
			data := make([]byte, copied.Size())
			must(t, copied.Read(data))
			got = append(got, fmt.Sprintf("%d %.6s", copied.Base, data))
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || contents.Damage != "" {
		t.Errorf("damage %q, copies: %s", contents.Damage, diff)
	}
}

func TestReusedFileHasOnlyItsNewGroups(t *testing.T) {
	c, l := vfs.NewCrash("/wal"), &fakeLog{}
	w := newWriter(c)
	for range 6 {
		must(t, commit(w, l, []byte("old")))
	}
	if err := commit(w, l, []byte("full")); err != ErrFull || w.Fill() != 1 {
		t.Fatalf("got %v at %v, want a full WAL", err, w.Fill())
	}
	l.synced = 5
	release(t, w)
	want(t, c, "3 old", "4 old", "5 old")
	must(t, commit(w, l, []byte("new")))
	want(t, c, "3 old", "4 old", "5 old", "7 new")
	l.synced = math.MaxInt64
	release(t, w)
	want(t, c)
}

// A client knows the format and can guess a sequence number. Its value reaches the start of a block.
func TestValueDoesNotPassForAGroup(t *testing.T) {
	attackers := vfs.NewCrash("/wal")
	must(t, commit(newWriter(attackers), &fakeLog{next: 1}, []byte("forged")))
	file, err := vfs.ReadFile(attackers, "/wal/7-0.wal", maxFileBytes)
	must(t, err)
	value := append(make([]byte, blockSize-groupHeaderSize-entryHeaderSize-len(orders.Topic)), file[blockSize:]...)

	c, l := vfs.NewCrash("/wal"), &fakeLog{synced: 1}
	w := newWriter(c)
	must(t, commit(w, l, value))
	release(t, w)
	must(t, commit(w, l, []byte("real")))
	want(t, c, "1 real")
}

func TestFileOfAnOfflineLogStays(t *testing.T) {
	c, offline, healthy := vfs.NewCrash("/wal"), &fakeLog{offline: true}, &fakeLog{next: 10, synced: math.MaxInt64}
	w := newWriter(c)
	must(t, commit(w, offline, []byte("kept")))
	for range 3 {
		release(t, w)
		must(t, commit(w, healthy, []byte("later")))
	}
	want(t, c, "0 kept", "12 later")
}

func TestOnlyFilesOfTheGivenRunsAreReadAndRemoved(t *testing.T) {
	c := vfs.NewCrash("/wal")
	must(t, commit(newWriter(c), &fakeLog{}, []byte("first")))
	for _, name := range []string{"6-0.wal", "notes.txt", "6-0.wal.bak"} {
		must(t, vfs.WriteFile(c, "/wal/"+name, bytes.Repeat([]byte("x"), 2*blockSize)))
	}
	must(t, c.SyncDir("/wal"))
	want(t, c, "0 first")
	must(t, Remove(c, "/wal", 7))
	names, err := c.ReadDir("/wal")
	must(t, err)
	if diff := cmp.Diff([]string{"6-0.wal.bak", "7-0.wal", "notes.txt"}, names); diff != "" {
		t.Error(diff)
	}
}

// The input is a whole file, and also the entries of a group with a valid checksum.
func FuzzRead(f *testing.F) {
	seed := vfs.NewCrash("/wal")
	must(f, commit(newWriter(seed), &fakeLog{}, []byte("value")))
	file, err := vfs.ReadFile(seed, "/wal/7-0.wal", maxFileBytes)
	must(f, err)
	f.Add(file)
	f.Add(file[blockSize+groupHeaderSize:][:entryHeaderSize+len(orders.Topic)+len("value")])
	f.Fuzz(func(t *testing.T, data []byte) {
		g := Group{buf: make([]byte, groupHeaderSize+len(data), wholeBlocks(groupHeaderSize+len(data)))}
		copy(g.buf[groupHeaderSize:], data)
		fsys := vfs.NewCrash("/wal")
		must(t, vfs.WriteFile(fsys, "/wal/7-0.wal", data))
		must(t, vfs.WriteFile(fsys, "/wal/7-1.wal", append(fileHeader{salt: 1}.encode(), g.encode(groupHeader{1, 1, 0})...)))
		contents, err := Read(fsys, "/wal", 7)
		must(t, err)
		defer contents.Close()
		for tp, copies := range contents.Logs {
			must(t, kafka.CheckTopicName(tp.Topic))
			for _, c := range copies.List {
				must(t, c.Read(make([]byte, c.Size())))
				if c.Next <= c.Base || c.Size() > len(data) {
					t.Errorf("got the copy %+v from %d bytes", c, len(data))
				}
			}
		}
	})
}
