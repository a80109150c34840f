package records

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestStoredLinesCoverExactlyTheAcknowledgedRecords(t *testing.T) {
	const blank, pending, failed, acknowledged = 0, 1, 2, 3
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		d := newDelivery()
		fates := make([]int, 12) // by line
		for line := 1; line < len(fates); line++ {
			fates[line] = min(random.IntN(6), acknowledged)
			if fates[line] != blank {
				d.begin(line)
			}
		}
		for _, line := range random.Perm(len(fates)) {
			switch fates[line] {
			case failed:
				d.finish(line, &kgo.Record{}, errors.New("rejected"))
			case acknowledged:
				d.finish(line, &kgo.Record{}, nil)
			}
		}
		stored := d.result().Stored
		listed := make([]bool, len(fates))
		for i, r := range stored {
			if fates[r[1]] != acknowledged || i > 0 && r[0] <= stored[i-1][1]+1 {
				t.Fatalf("%v: got %v, want separate ranges that end with a stored record", fates, stored)
			}
			for line := r[0]; line <= r[1]; line++ {
				listed[line] = true
			}
		}
		for line, fate := range fates {
			if fate != blank && listed[line] != (fate == acknowledged) {
				t.Fatalf("%v: got %v, which is wrong for line %d", fates, stored, line)
			}
		}
	}
}

func TestLinesString(t *testing.T) {
	if got, want := (Lines{{1, 499}, {501, 501}}).String(), "1-499, 501"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
