package txn

import (
	"context"
	"slices"
	"testing"
	"time"

	"kaasd/internal/cluster/coordinator"
	"kaasd/internal/kafka"
)

// revokedLease has ended without the broker's knowledge.
type revokedLease struct{ coordinator.Permanent }

func (revokedLease) Confirm(context.Context) error { return errDown }

// Neither call writes a record, so no failed commit would stop it.
func TestFormerCoordinatorVerifiesNothing(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, f *fixture) {
		f.must(f.write())
		f.options.Lease = revokedLease{}
		f.restart()
		f.want(f.write(), kafka.CoordinatorNotAvailable)
		f.want(f.Verify(t.Context(), time.Now(), "tx", f.producer, both)[0], kafka.CoordinatorNotAvailable)
	})
}

func TestImportShiftsOnlyGroupLogOffsets(t *testing.T) {
	u := &update{Decisions: []decision{{Targets: []Target{{first, 90}, {second, 90}, {second, AnyOffset}}}}}
	value, err := u.encode()
	if err == nil {
		_, value, err = ImportRecord([]byte("tx"), value, 100)
	}
	if err == nil {
		u, err = decodeUpdate(value)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, want := u.Decisions[0].Targets, []Target{{first, 90}, {second, -10}, {second, AnyOffset}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
