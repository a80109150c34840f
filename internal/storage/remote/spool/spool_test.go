package spool

import (
	"bytes"
	"strings"
	"testing"

	"kaasd/internal/storage"
	"kaasd/internal/storage/remote/wal"
	"kaasd/internal/storage/vfs"
)

func open(t *testing.T, capacity int64) *Spool {
	s := New(Options{FS: vfs.OS(), Dir: t.TempDir(), Capacity: capacity})
	t.Cleanup(s.Close)
	return s
}

func put(t *testing.T, s *Spool, content string) *Block {
	t.Helper()
	b := &Block{Extent: wal.Extent{Size: int64(len(content))}}
	if err := s.Put([]*Block{b}, [][]byte{[]byte(content)}); err != nil {
		t.Fatal(err)
	}
	return b
}

// sender writes "<sent>" for each range that it gets through SendFile.
type sender struct{ bytes.Buffer }

func (s *sender) SendFile(_ uintptr, _, size int64) (int64, error) {
	s.WriteString("<sent>")
	return size, nil
}

func checkContent(t *testing.T, r *Records, want string) {
	t.Helper()
	defer r.Release()
	var got sender
	if n, err := r.WriteTo(&got); err != nil || n != int64(r.Size()) || got.String() != want {
		t.Errorf("WriteTo = %d, %v with %q; want %d bytes and %q", n, err, got.String(), r.Size(), want)
	}
}

func TestRecordsOutliveEviction(t *testing.T) {
	s := open(t, 8)
	oldest := put(t, s, "abcd")
	var r Records
	r.Add(oldest, 1, 2)
	put(t, s, "efgh")
	put(t, s, "ijkl")
	if names, _ := s.o.FS.ReadDir(s.o.Dir); len(names) != 2 || oldest.Cached() || new(Records).Add(oldest, 0, 1) {
		t.Errorf("files = %v, oldest block cached: %t; want it evicted", names, oldest.Cached())
	}
	checkContent(t, &r, "bc")
	if _, err := oldest.place.Load().file.Size(); err == nil {
		t.Error("the evicted file is open after its last reader")
	}
}

func TestNarrowAcrossBlocks(t *testing.T) {
	s := open(t, 1<<20)
	blocks := []*Block{put(t, s, "-ab"), put(t, s, "-cd"), put(t, s, "-ef")}
	for from := range 6 {
		for to := from; to <= 6; to++ {
			var r Records
			for _, b := range blocks {
				r.Add(b, 1, 2)
			}
			checkContent(t, r.Narrow(from, to-from).(*Records), "abcdef"[from:to])
		}
	}
	if refs := s.files[0].refs.Load(); refs != 1 {
		t.Errorf("references = %d, want only that of the spool", refs)
	}
}

func TestAdjacentRangesShareSendfile(t *testing.T) {
	s := open(t, 1<<30)
	var r Records
	r.Add(put(t, s, "small-"), 0, 5)
	for range 2 {
		r.Add(put(t, s, strings.Repeat("x", storage.MinSendfileBytes/2)), 0, storage.MinSendfileBytes/2)
	}
	checkContent(t, &r, "small<sent>")
}
