package topiccopy

import (
	"context"
	"hash/maphash"
	"iter"
	"math/bits"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec/record"
)

var seed = maphash.MakeSeed()

func hashField(b []byte) uint64 {
	if b == nil {
		return 0
	}
	return maphash.Bytes(seed, b)
}

// hashRecord covers all but the offset.
func hashRecord(r record.Record) uint64 {
	sum := maphash.Comparable(seed, [...]uint64{uint64(r.Timestamp), hashField(r.Key), hashField(r.Value)})
	for _, h := range r.Headers {
		sum = maphash.Comparable(seed, [...]uint64{sum, maphash.String(seed, h.Key), hashField(h.Value)})
	}
	return sum
}

// checksum covers a sequence of records with their offsets.
type checksum struct {
	records int64
	sum     uint64
}

func (c *checksum) add(r record.Record) {
	c.records++
	c.sum = maphash.Comparable(seed, [...]uint64{c.sum, uint64(r.Offset), hashRecord(r)})
}

// A sequence of hashes is read as a number with this base, modulo a prime. The value of two joined
// sequences then follows from the values of both (Rabin-Karp).
const (
	rollingBase  = 0x1d3f84a5b2c7e691
	rollingPrime = 1<<61 - 1
)

// mulAdd returns a*b + c modulo rollingPrime.
func mulAdd(a, b, c uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return (bits.Rem64(hi, lo, rollingPrime) + c%rollingPrime) % rollingPrime
}

// digest is what a comparison needs of a record.
type digest struct {
	offset, timestamp int64
	sum, key          uint64 // key is 0 if it is null
	tombstone         bool
	producer          producer // that would follow the record's batch
}

// reader steps through the committed records of a partition. The caller must stop it.
type reader struct {
	digest      // the current record, or at the end the last one
	ok     bool // false at the end, and after an error
	err    error
	pull   func() (digest, bool)
	stop   func()
}

// newReader returns a reader at the first record of Source.Read.
func newReader(ctx context.Context, s Source, p *client.Partition, from int64, follow bool) *reader {
	r := &reader{}
	r.pull, r.stop = iter.Pull(func(yield func(digest) bool) {
		r.err = readRecords(ctx, s, p, max(from, p.Start), follow, func(r record.Record, b record.Batch) error {
			if !yield(digest{r.Offset, r.Timestamp, hashRecord(r), hashField(r.Key), r.Value == nil, producerAfter(b)}) {
				return errEnough
			}
			return nil
		})
	})
	r.next()
	return r
}

func (r *reader) next() {
	d, ok := r.pull()
	r.ok = ok
	if ok {
		r.digest = d
	}
}

// keySet holds the keys whose latest value is on only one side. Compaction explains such a value
// if the other side has a later record of its key.
type keySet map[uint64]struct{}

func (s keySet) add(d digest) {
	if d.tombstone || d.key == 0 {
		delete(s, d.key)
	} else {
		s[d.key] = struct{}{}
	}
}
