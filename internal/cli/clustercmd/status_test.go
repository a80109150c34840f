package clustercmd

import (
	"slices"
	"strings"
	"testing"

	"kaasd/internal/admin"
)

func TestClusterStatusShowsRacksOnlyIfSet(t *testing.T) {
	for rack, want := range map[string][]string{
		"":           {"LISTENERS", "A://one:9092", "A://two:9092"},
		"eu-west-1a": {"RACK", "-", "eu-west-1a"},
	} {
		var lastColumn []string
		for _, row := range clusterBrokerRows(admin.Cluster{Brokers: []admin.ClusterBroker{
			{ID: 1, Listeners: []string{"A://one:9092"}},
			{ID: 2, Listeners: []string{"A://two:9092"}, Rack: rack},
		}}, nil) {
			lastColumn = append(lastColumn, row[len(row)-1])
		}
		if !slices.Equal(lastColumn, want) {
			t.Errorf("rack %q: got the last column %q, want %q", rack, lastColumn, want)
		}
	}
}

func TestPutsInAMonth(t *testing.T) {
	if got, want := describePuts(70), "bucket: 70.0 PUTs a second, or 181.4 million a month "; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q first", got, want)
	}
}
