package producer

import (
	"math"
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/storage"
)

// Stable is the first unstable offset of a log without open transactions.
const Stable = math.MaxInt64

// OpenTxns tracks the open transactions in a sequence of batches. The zero
// value has none.
type OpenTxns struct {
	byProducer map[int64]int64 // first offsets
	firsts     []int64         // the same offsets, ascending
}

// Apply records a stored batch. It needs a control batch whole and otherwise only
// the header. If b aborts an open transaction, Apply returns that and true.
func (o *OpenTxns) Apply(b record.Batch) (storage.AbortedTxn, bool) {
	if !b.Transactional() {
		return storage.AbortedTxn{}, false
	}
	id := b.ProducerID()
	first, open := o.byProducer[id]
	if !open && !b.Control() {
		o.begin(id, b.BaseOffset())
	}
	marker, isMarker := b.Marker()
	if !open || !isMarker {
		return storage.AbortedTxn{}, false
	}
	delete(o.byProducer, id)
	i, _ := slices.BinarySearch(o.firsts, first)
	o.firsts = slices.Delete(o.firsts, i, i+1)
	return storage.AbortedTxn{
		ProducerID: id, FirstOffset: first, LastOffset: b.BaseOffset(), LastStable: min(o.oldest(), b.NextOffset()),
	}, !marker.Commit
}

// Start returns the first offset of a producer's open transaction, or -1.
func (o *OpenTxns) Start(producerID int64) int64 {
	if first, open := o.byProducer[producerID]; open {
		return first
	}
	return -1
}

func (o *OpenTxns) begin(producerID, first int64) {
	if o.byProducer == nil {
		o.byProducer = map[int64]int64{}
	}
	o.byProducer[producerID] = first
	i, _ := slices.BinarySearch(o.firsts, first)
	o.firsts = slices.Insert(o.firsts, i, first)
}

// oldest returns the first offset of the oldest open transaction, or Stable.
func (o *OpenTxns) oldest() int64 {
	if len(o.firsts) == 0 {
		return Stable
	}
	return o.firsts[0]
}
