package txn

import (
	"fmt"

	"kaasd/internal/codec/record"
)

// Unsettled returns the decisions in the batches of a transaction log whose markers may
// be missing. Those of one transactional ID are in order.
func Unsettled(batches []record.Batch) ([]Decision, error) {
	entries := map[string]*entry{}
	for _, b := range batches {
		for r, err := range b.Records() {
			var u *update
			if err == nil {
				u, err = decodeUpdate(r.Value)
			}
			if err != nil {
				return nil, fmt.Errorf("batch at offset %d: %w", b.BaseOffset(), err)
			}
			id := string(r.Key)
			if entries[id] == nil {
				entries[id] = newEntry(id)
			}
			entries[id].apply(u)
			if !entries[id].state.exists() {
				delete(entries, id)
			}
		}
	}
	var decisions []Decision
	for _, e := range entries {
		for _, d := range e.decisions {
			decisions = append(decisions, d.Decision)
		}
	}
	return decisions, nil
}
