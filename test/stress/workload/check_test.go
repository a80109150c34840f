package workload

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The IDs of the writes in validRun.
const (
	first = iota
	second
	unacknowledged
	replaced
	tombstone
	inCommitted
	inAborted
	inUnknown
	alsoInUnknown
	inInvisible
)

type run struct {
	history
	final []read
}

// validRun returns a run without violations, in which each write's offset is its ID.
func validRun() *run {
	r := &run{}
	r.transactions = []*transaction{
		{id: 0, outcome: committed, groupOffset: 0}, {id: 1, outcome: aborted, groupOffset: 0},
		{id: 2, outcome: unknown, groupOffset: 2}, {id: 3, outcome: unknown, groupOffset: 2},
	}
	table := partition{topic: compactedTopic}
	r.writes = []*write{
		first: {}, second: {}, unacknowledged: {},
		replaced:      {partition: table, key: "k"},
		tombstone:     {partition: table, key: "k", tombstone: true},
		inCommitted:   {txn: r.transactions[0]},
		inAborted:     {txn: r.transactions[1], partition: table, key: "k"},
		inUnknown:     {txn: r.transactions[2]},
		alsoInUnknown: {txn: r.transactions[2]},
		inInvisible:   {txn: r.transactions[3]},
	}
	for id, w := range r.writes {
		w.id, w.offset = id, int64(id)
		r.consumed = append(r.consumed, r.readOf(id))
	}
	r.writes[unacknowledged].offset = none
	r.consumed = without(r.consumed, inAborted, inInvisible)
	r.final = without(r.consumed, replaced)
	return r
}

func (r *run) readOf(id int) read { return read{id, r.writes[id].partition, int64(id)} }

func (r *run) drop(id int) { r.consumed, r.final = without(r.consumed, id), without(r.final, id) }

func without(reads []read, ids ...int) []read {
	return slices.DeleteFunc(slices.Clone(reads), func(r read) bool { return slices.Contains(ids, r.id) })
}

func TestCheckDetectsViolations(t *testing.T) {
	tests := []struct {
		name   string
		change func(*run)
		want   error
	}{
		{"valid", func(*run) {}, nil},
		{"unacknowledged record never written", func(r *run) { r.drop(unacknowledged) }, nil},
		{"compacted before it was consumed", func(r *run) { r.drop(replaced) }, nil},
		{"acknowledged record missing", func(r *run) { r.drop(first) }, errLost},
		{"consumed record missing", func(r *run) { r.final = without(r.final, unacknowledged) }, errLost},
		{"committed transaction missing", func(r *run) { r.drop(inCommitted) }, errLost},
		{"key compacted away", func(r *run) { r.drop(tombstone) }, errLost},
		{"deleted key resurrected", func(r *run) { r.final = without(r.consumed, tombstone) }, errLost},
		{"written twice", func(r *run) { r.final = append(r.final, read{id: second, offset: 20}) }, errDuplicate},
		{"delivered twice", func(r *run) { r.consumed = append(r.consumed, r.readOf(second)) }, errDuplicate},
		{"acknowledged elsewhere", func(r *run) { r.writes[first].offset = 20 }, errMoved},
		{"consumed elsewhere", func(r *run) { r.consumed[unacknowledged].offset++ }, errMoved},
		{"swapped", func(r *run) {
			r.writes[first].offset, r.writes[second].offset = 1, 0
			r.final[0].id, r.final[1].id = second, first
		}, errReordered},
		{"offset used twice", func(r *run) { r.writes[second].offset, r.final[second].offset = 0, 0 }, errReordered},
		{"skipped", func(r *run) { r.consumed = without(r.consumed, second) }, errSkipped},
		{"foreign record", func(r *run) { r.final = append(r.final, read{id: none}) }, errCorrupt},
		{"aborted record read", func(r *run) { r.consumed = append(r.consumed, r.readOf(inAborted)) }, errAbortedRead},
		{"half a transaction", func(r *run) { r.drop(alsoInUnknown) }, errTorn},
		{"records without the offset", func(r *run) { r.transactions[2].groupOffset = 0 }, errGroupOffset},
		{"offset without the records", func(r *run) { r.transactions[3].groupOffset = 3 }, errGroupOffset},
		{"offset lost", func(r *run) { r.transactions[1].groupOffset = none }, errGroupOffset},
	}
	for _, tt := range tests {
		r := validRun()
		tt.change(r)
		if got := r.check(r.final); !errors.Is(got, tt.want) {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestIdentifyRejectsChangedRecords(t *testing.T) {
	r := validRun()
	if got := r.identify(r.writes[second].record()).id; got != second {
		t.Errorf("unchanged: got ID %d, want %d", got, second)
	}
	for name, change := range map[string]func(*kgo.Record){
		"value":      func(r *kgo.Record) { r.Value[0]++ },
		"key":        func(r *kgo.Record) { r.Key = []byte("other") },
		"partition":  func(r *kgo.Record) { r.Partition++ },
		"no header":  func(r *kgo.Record) { r.Headers = nil },
		"unknown ID": func(r *kgo.Record) { r.Headers[0].Value = []byte("99") },
	} {
		record := r.writes[second].record()
		change(record)
		if got := r.identify(record).id; got != none {
			t.Errorf("%s: got ID %d, want none", name, got)
		}
	}
}
