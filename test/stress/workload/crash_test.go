package workload

import (
	"errors"
	"testing"
	"time"
)

// addPlain appends acknowledged and consumed records, a second apart, that the final read lacks.
func (r *run) addPlain(count int) {
	for range count {
		id := len(r.writes)
		at := time.Unix(int64(id), 0)
		r.writes = append(r.writes, &write{id: id, offset: int64(id), sent: at, acked: at})
		r.consumed = append(r.consumed, r.readOf(id))
	}
}

func TestCheckAfterCrashAllowsOnlyAShortSuffix(t *testing.T) {
	tests := []struct {
		name     string
		change   func(*run)
		wantLost int
		want     error
	}{
		{"nothing lost", func(*run) {}, 0, nil},
		{"two seconds lost", func(r *run) { r.addPlain(3) }, 3, nil},
		{"three seconds lost", func(r *run) { r.addPlain(4) }, 4, errLostTooMuch},
		{"consumer stopped early", func(r *run) { r.consumed = without(r.consumed, alsoInUnknown) }, 0, nil},
		{"consumer skipped", func(r *run) { r.consumed = without(r.consumed, second) }, 0, errSkipped},
		{"hole", func(r *run) { r.drop(second) }, 1, errHole},
		{"hole that only the consumer saw", func(r *run) { r.final = without(r.final, unacknowledged) }, 1, errHole},
		{"committed transaction lost", func(r *run) { r.drop(inCommitted) }, 0, errLost},
		{"half a transaction", func(r *run) { r.drop(alsoInUnknown) }, 0, errTorn},
		{"group offset lost", func(r *run) { r.transactions[1].groupOffset = none }, 0, errGroupOffset},
	}
	for _, tt := range tests {
		r := validRun()
		tt.change(r)
		if lost, err := r.checkAfterCrash(r.final, 2*time.Second); lost != tt.wantLost || !errors.Is(err, tt.want) {
			t.Errorf("%s: got %d lost and %v, want %d and %v", tt.name, lost, err, tt.wantLost, tt.want)
		}
	}
}
