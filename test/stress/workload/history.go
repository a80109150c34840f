package workload

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// none is an absent offset or ID.
const none = -1

type partition struct {
	topic string
	index int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

// history is everything the clients did and saw.
type history struct {
	writes       []*write       // indexed by ID
	transactions []*transaction // indexed by ID
	consumed     []read         // by the consumer that runs throughout
}

// write is a record that was handed to a producer. IDs increase in that order.
type write struct {
	id        int
	producer  string
	partition partition
	key       string
	tombstone bool
	txn       *transaction // nil outside transactions
	offset    int64        // none until acknowledged
	sent      time.Time    // the broker appended it after this
	acked     time.Time    // and before this
}

func (w *write) String() string {
	return fmt.Sprintf("record %d of %s (%v, acknowledged offset %d)", w.id, w.producer, w.partition, w.offset)
}

// isAcknowledged reports whether the producer was told that the record is committed.
func (w *write) isAcknowledged() bool {
	return w.offset != none && (w.txn == nil || w.txn.outcome == committed)
}

// value derives the content from the ID, so that readers can verify it.
func (w *write) value() []byte {
	if w.tombstone {
		return nil
	}
	return bytes.Repeat(fmt.Appendf(nil, "%d,", w.id), 1+w.id%50)
}

func (w *write) record() *kgo.Record {
	return &kgo.Record{
		Topic: w.partition.topic, Partition: w.partition.index, Key: []byte(w.key), Value: w.value(),
		Headers: []kgo.RecordHeader{{Key: "id", Value: fmt.Append(nil, w.id)}},
	}
}

// outcome is what a producer knows about its transaction.
type outcome int

const (
	aborted outcome = iota // the producer never requested a commit
	unknown                // the commit returned an error
	committed
)

// transaction writes records, and commits its ID as the offset of its producer's group.
type transaction struct {
	id          int64
	producer    string
	outcome     outcome
	groupOffset int64 // the stable offset after the transaction ended
}

// read is a record that a read_committed consumer received.
type read struct {
	id        int // none if the record differs from every write
	partition partition
	offset    int64
}

func (h *history) identify(r *kgo.Record) read {
	found := read{id: none, partition: partition{r.Topic, r.Partition}, offset: r.Offset}
	if len(r.Headers) != 1 {
		return found
	}
	id, err := strconv.Atoi(string(r.Headers[0].Value))
	if err != nil || id < 0 || id >= len(h.writes) {
		return found
	}
	if w := h.writes[id]; w.partition == found.partition && w.key == string(r.Key) && bytes.Equal(w.value(), r.Value) {
		found.id = id
	}
	return found
}
