package remote

import (
	"bytes"
	"fmt"
	"testing"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// startWithCopies returns a log that has "ab" in the bucket and "cd" only in etcd.
func (c *cluster) startWithCopies() storage.Log {
	l := c.startTimed().own(0)
	c.commit(l, "a")
	c.commit(l, "b")
	c.must(l.Sync(c.Context()))
	c.commit(l, "c")
	c.commit(l, "d")
	return l
}

// drainValues releases records. It returns their values, and checks their headers against them.
func (c *cluster) drainValues(records storage.Records) (values string) {
	c.Helper()
	defer records.Release()
	var data bytes.Buffer
	written, err := records.WriteTo(&data)
	c.must(err)
	equal(c, "size and bytes written", []int{records.Size(), int(written)}, []int{data.Len(), data.Len()})
	rest := data.Bytes()
	for header, err := range records.Headers() {
		c.must(err)
		var b record.Batch
		b, rest, err = record.Next(rest)
		c.must(err)
		equal(c, "offset in the header", header.BaseOffset(), b.BaseOffset())
		for r := range b.Records() {
			values += string(r.Value)
		}
	}
	equal(c, "bytes without a header", len(rest), 0)
	return values
}

func TestReadContinuesFromTheBucketIntoCopies(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		l := c.startWithCopies()
		size := len(batchOf("a"))
		for batches, want := range []string{"a", "a", "ab", "abc", "abcd", "abcd"} {
			for _, committed := range []bool{false, true} {
				s, err := l.Read(c.Context(), storage.Read{MaxBytes: batches*size + 1, AtLeast1: true, Committed: committed})
				c.must(err)
				equal(c, "next offset", s.Next, int64(len(want)))
				equal(c, "values", c.drainValues(s.Records), want)
			}
		}
	})
}

func TestNarrowAcrossTheBucketAndCopies(t *testing.T) {
	simulateFast(t, func(c *cluster) {
		l := c.startWithCopies()
		size := len(batchOf("a"))
		for from := range 4 {
			for to := from + 1; to <= 4; to++ {
				s, err := l.Read(c.Context(), storage.Read{MaxBytes: 4 * size})
				c.must(err)
				narrowed := s.Records.Narrow(from*size, (to-from)*size)
				equal(c, fmt.Sprintf("batches %d to %d", from, to), c.drainValues(narrowed), "abcd"[from:to])
			}
		}
	})
}
