package segment

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"kaasd/internal/storage"
	"kaasd/internal/storage/vfs"
)

// socket is a fake fileSender.
type socket struct {
	bytes.Buffer
	sendErr error
	partial int64 // bytes sent before sendErr is returned
	sent    int64
}

func (s *socket) SendFile(fd uintptr, pos, size int64) (int64, error) {
	if s.sendErr != nil && s.partial == 0 {
		return 0, s.sendErr
	}
	if s.sendErr != nil {
		size = s.partial
	}
	f, err := os.Open("/proc/self/fd/" + strconv.Itoa(int(fd)))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	n, err := io.Copy(&s.Buffer, io.NewSectionReader(f, pos, size))
	s.sent += n
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return n, cmp.Or(err, s.sendErr)
}

// Only large ranges of recent segments use sendfile. Both paths yield the same bytes.
func TestSendfileSelection(t *testing.T) {
	small, large := batch(1, 1000, "small"), batchOfSize(100<<10)
	for name, c := range map[string]struct {
		fs       vfs.FS
		sendErr  error
		first    []byte
		segments int // segments after the one that is read
		sent     bool
	}{
		"large":                   {fs: vfs.OS(), first: large, sent: true},
		"in the previous segment": {fs: vfs.OS(), first: large, segments: 1, sent: true},
		"in an old segment":       {fs: vfs.OS(), first: large, segments: 2},
		"small":                   {fs: vfs.OS(), first: small},
		"in memory":               {fs: vfs.Memory(), first: large},
		"sendfile unsupported":    {fs: vfs.OS(), first: large, sendErr: errors.ErrUnsupported},
	} {
		t.Run(name, func(t *testing.T) {
			store := openStore(t, testOptions(c.fs, t.TempDir()))
			defer stop(t, store)
			config := defaultConfig()
			config.SegmentBytes = int64(len(large))
			l := openLog(t, store, config)
			appendBatch(t, l, c.first)
			for range c.segments {
				appendBatch(t, l, bytes.Clone(large))
			}
			slice, err := l.Read(t.Context(), storage.Read{MaxBytes: 1 << 20, AtLeast1: true})
			if err != nil {
				t.Fatal(err)
			}
			defer slice.Records.Release()
			var want bytes.Buffer
			to := &socket{sendErr: c.sendErr}
			for _, w := range []io.Writer{&want, to} {
				if n, err := slice.Records.WriteTo(w); err != nil || n != int64(slice.Records.Size()) {
					t.Fatalf("%d bytes of %d, %v", n, slice.Records.Size(), err)
				}
			}
			if !bytes.Equal(to.Bytes(), want.Bytes()) || c.sent != (to.sent > 0) {
				t.Errorf("sendfile sent %d of %d bytes; content equal: %v", to.sent, want.Len(), bytes.Equal(to.Bytes(), want.Bytes()))
			}
		})
	}
}

func TestWriteToReportsShortTransfers(t *testing.T) {
	store := openStore(t, testOptions(vfs.OS(), t.TempDir()))
	defer stop(t, store)
	l := openLog(t, store, defaultConfig())
	appendBatch(t, l, batchOfSize(100<<10))
	slice, err := l.Read(t.Context(), storage.Read{MaxBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer slice.Records.Release()
	r := slice.Records.(*records)
	r.size += 10
	for _, w := range []io.Writer{new(bytes.Buffer), new(socket)} {
		n, err := r.WriteTo(w)
		if !errors.Is(err, io.ErrUnexpectedEOF) || !strings.Contains(err.Error(), "00000000000000000000.log at ") {
			t.Errorf("%T: got %d bytes, %v; want an unexpected EOF that names the file", w, n, err)
		}
	}
	// A partial sendfile must not fall back to copying.
	begun := &socket{sendErr: errors.ErrUnsupported, partial: 1000}
	if n, err := r.WriteTo(begun); n != 1000 || err == nil || begun.Len() != 1000 {
		t.Errorf("got %d bytes, %v; want 1000 and an error", begun.Len(), err)
	}
	gone := errors.New("connection reset")
	if _, err := r.WriteTo(&socket{sendErr: gone}); !errors.Is(err, gone) {
		t.Errorf("got %v, want %v", err, gone)
	}
}
