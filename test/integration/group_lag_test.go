package integration

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/internal/broker/brokertest"
)

func TestGroupLagExcludesDeletedRecords(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	client := newClient(t, b.Plain)
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	produceN(t, client, "orders", 100, 10)
	at := func(offset int64) (o kadm.Offsets) {
		o.AddOffset("orders", 0, offset, -1)
		return o
	}
	if err := admin.CommitAllOffsets(t.Context(), "g", at(10)); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		logStart int64
		lag      float64
	}{{0, 90}, {60, 40}, {100, 0}} {
		deleted, err := admin.DeleteRecords(t.Context(), at(step.logStart))
		if err := errors.Join(err, deleted.Error()); err != nil {
			t.Fatal(err)
		}
		if got := scrape(t, b).sum("kaasd_group_lag", "group", "g"); got != step.lag {
			t.Errorf("log start offset %d: got lag %v, want %v", step.logStart, got, step.lag)
		}
	}
	golden(t, "metrics-group.txt", scrape(t, b).families("kaasd_group_"))
}
