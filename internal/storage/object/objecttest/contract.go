package objecttest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"kaasd/internal/storage/object"
)

// Contract holds the tests that every object.Bucket passes, by name. Each needs an
// empty bucket.
var Contract = map[string]func(*testing.T, object.Bucket){
	"Overwrite":    testOverwrite,
	"Ranges":       testRanges,
	"ShortContent": testShortContent,
	"List":         testList,
	"Delete":       testDelete,
	"Cancellation": testCancellation,
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func checkMissing(t *testing.T, b object.Bucket, name string) {
	t.Helper()
	for _, length := range []int64{object.ToEnd, 1} {
		if _, err := b.Get(t.Context(), name, 0, length); !errors.Is(err, object.ErrNotFound) {
			t.Errorf("Get(%s, 0, %d): got %v, want %v", name, length, err, object.ErrNotFound)
		}
	}
}

func testOverwrite(t *testing.T, b object.Bucket) {
	data := make([]byte, 9<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	for _, size := range []int{1, len(data), 0} {
		check(t, b.Put(t.Context(), "a", bytes.NewReader(data), int64(size)))
		if got, err := object.Read(t.Context(), b, "a"); err != nil || !bytes.Equal(got, data[:size]) {
			t.Errorf("got %d bytes and error %v, want the %d bytes written", len(got), err, size)
		}
	}
}

func testRanges(t *testing.T, b object.Bucket) {
	check(t, object.Write(t.Context(), b, "a", []byte("01234")))
	for _, tt := range []struct {
		offset, length int64
		want           string
	}{
		{0, 1, "0"}, {1, 3, "123"}, {0, 5, "01234"}, {0, 9, "01234"}, {3, 9, "34"}, {3, object.ToEnd, "34"}, {5, 1, ""}, {9, object.ToEnd, ""},
	} {
		r, err := b.Get(t.Context(), "a", tt.offset, tt.length)
		check(t, err)
		got, err := io.ReadAll(r)
		check(t, errors.Join(err, r.Close()))
		if string(got) != tt.want {
			t.Errorf("Get(%d, %d): got %q, want %q", tt.offset, tt.length, got, tt.want)
		}
	}
	if _, err := b.Get(t.Context(), "a", 1, 0); err == nil {
		t.Error("an empty range: got no error")
	}
}

func testShortContent(t *testing.T, b object.Bucket) {
	if err := b.Put(t.Context(), "a", strings.NewReader("abc"), 4); err == nil {
		t.Error("got no error")
	}
	checkMissing(t, b, "a")
}

func testList(t *testing.T, b object.Bucket) {
	names := []string{"a/1", "a/10", "a/2/x", "a/b c+d=e&f%", "ab", "b"}
	for _, name := range slices.Backward(names) {
		check(t, object.Write(t.Context(), b, name, []byte(name)))
	}
	for prefix, want := range map[string][]string{"": names, "a/": names[:4], "a/1": names[:2], "a/b c+": names[3:4], "c": nil} {
		var got []string
		for info, err := range b.List(t.Context(), prefix) {
			check(t, err)
			if got = append(got, info.Name); info.Size != int64(len(info.Name)) || info.Modified.IsZero() {
				t.Errorf("got %+v, want size %d and a time", info, len(info.Name))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("List(%q): got %q, want %q", prefix, got, want)
		}
	}
}

func testDelete(t *testing.T, b object.Bucket) {
	check(t, object.Write(t.Context(), b, "a/b", []byte("x")))
	for range 2 {
		check(t, b.Delete(t.Context(), "a/b"))
		checkMissing(t, b, "a/b")
	}
	if infos, err := listAll(t.Context(), b, ""); err != nil || len(infos) > 0 {
		t.Errorf("got %v and error %v, want an empty bucket", infos, err)
	}
}

// A listing that ended without an error would look like an empty bucket.
func testCancellation(t *testing.T, b object.Bucket) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	errs := map[string]error{"Put": object.Write(ctx, b, "a", nil), "Delete": b.Delete(ctx, "a")}
	_, errs["Get"] = object.Read(ctx, b, "a")
	_, errs["List"] = listAll(ctx, b, "")
	for call, err := range errs {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want %v", call, err, context.Canceled)
		}
	}
}
