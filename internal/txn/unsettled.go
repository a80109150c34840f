package txn

import (
	"context"
	"fmt"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
)

// Unsettled returns the decisions in the batches of a transaction log whose markers may
// be missing.
func Unsettled(batches []record.Batch) (Outcomes, error) {
	entries := replayed{}
	for _, b := range batches {
		for r, err := range b.Records() {
			if err == nil {
				err = entries.apply(r)
			}
			if err != nil {
				return nil, fmt.Errorf("batch at offset %d: %w", b.BaseOffset(), err)
			}
		}
	}
	return entries.outcomes(), nil
}

// ReadUnsettled is Unsettled for a whole log.
func ReadUnsettled(ctx context.Context, log storage.Log) (Outcomes, error) {
	entries := replayed{}
	if _, err := statelog.New(log, statelog.Options{}).Replay(ctx, entries.apply); err != nil {
		return nil, fmt.Errorf("read the transaction log: %w", err)
	}
	return entries.outcomes(), nil
}

// Outcomes holds unsettled decisions, oldest first.
type Outcomes map[Writer][]Outcome

// Writer is one producer epoch in one partition or group.
type Writer struct {
	In       Participant
	Producer kafka.Producer
}

// Outcome ends the transaction that began before an offset.
type Outcome struct {
	Before int64
	Commit bool
}

// Commits reports whether the decisions commit an open transaction, which began at the offset
// first of a participant's log.
func (o Outcomes) Commits(in Participant, p kafka.Producer, first int64) bool {
	for _, outcome := range o[Writer{in, p}] {
		if first < outcome.Before {
			return outcome.Commit
		}
	}
	return false
}

// replayed holds the entries of a log that no coordinator serves, by transactional ID.
type replayed map[string]*entry

func (entries replayed) apply(r record.Record) error {
	u, err := decodeUpdate(r.Value)
	if err != nil {
		return err
	}
	id := string(r.Key)
	if entries[id] == nil {
		entries[id] = newEntry(id)
	}
	entries[id].apply(u)
	if !entries[id].state.exists() {
		delete(entries, id)
	}
	return nil
}

func (entries replayed) outcomes() Outcomes {
	all := Outcomes{}
	for _, e := range entries {
		for _, d := range e.decisions {
			for _, t := range d.Targets {
				w := Writer{t.Participant, d.Producer}
				all[w] = append(all[w], Outcome{t.Before, d.Commit})
			}
		}
	}
	return all
}
