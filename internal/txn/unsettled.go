package txn

import (
	"context"
	"fmt"
	"slices"

	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
	"kaasd/internal/storage"
	"kaasd/internal/storage/statelog"
)

// Unsettled returns the decisions in the batches of a transaction log whose markers may
// be missing. Those of one transactional ID are in order.
func Unsettled(batches []record.Batch) ([]Decision, error) {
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
	return entries.decisions(), nil
}

// ReadUnsettled is Unsettled for a whole log.
func ReadUnsettled(ctx context.Context, log storage.Log) ([]Decision, error) {
	entries := replayed{}
	if _, err := statelog.New(log, statelog.Options{}).Replay(ctx, entries.apply); err != nil {
		return nil, fmt.Errorf("read the transaction log: %w", err)
	}
	return entries.decisions(), nil
}

// Commits reports whether the unsettled decisions commit an open transaction, which began at
// the offset first of a participant's log.
func Commits(unsettled []Decision, in Participant, p kafka.Producer, first int64) bool {
	covers := func(t Target) bool { return t.Participant == in && first < t.Before }
	for _, d := range unsettled {
		if d.Producer == p && slices.ContainsFunc(d.Targets, covers) {
			return d.Commit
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

func (entries replayed) decisions() (decisions []Decision) {
	for _, e := range entries {
		for _, d := range e.decisions {
			decisions = append(decisions, d.Decision)
		}
	}
	return decisions
}
