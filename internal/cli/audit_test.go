package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
)

// startLogged is startShared with the broker's log.
func startLogged(t *testing.T) (b sharedBroker, lines *observer.ObservedLogs, stop func()) {
	dir := t.TempDir()
	mustRun(t, nil, "init", dir)
	core, lines := observer.New(zap.InfoLevel)
	broker := brokertest.StartLogged(t, zap.New(core), initialized(t, dir))
	return sharedBroker{t: t, dir: dir, address: broker.SASL}.as("admin"), lines, broker.Stop
}

func wantLine(t *testing.T, lines *observer.ObservedLogs, message string, fields map[string]any) {
	t.Helper()
	all := lines.FilterMessageSnippet(message)
	matching := all
	for key, want := range fields {
		matching = matching.Filter(func(line observer.LoggedEntry) bool { return line.ContextMap()[key] == want })
	}
	if matching.Len() == 0 {
		t.Errorf("got no line with %v", fields)
		for _, line := range all.All() {
			t.Log(line.ContextMap())
		}
	}
}

func TestLogNamesWhoHasTrimmedATopic(t *testing.T) {
	t.Parallel()
	b, lines, stop := startLogged(t)
	shop := b.createTenant("shop", "--namespace")
	shop.must("topic create events --partitions 2")
	for _, partitions := range [][]string{{"0", "1", "1"}, {"0"}} {
		for _, partition := range partitions {
			shop.must("topic produce events --partition " + partition)
		}
		shop.must("topic trim events --to latest --yes")
	}
	stop()
	for _, offsets := range []int64{3, 1} {
		wantLine(t, lines, "records deleted", map[string]any{"principal": "User:shop", "topic": "shop.events", "offsets": offsets})
	}
}

func TestLogNamesWhoWasRejected(t *testing.T) {
	t.Parallel()
	b, lines, _ := startLogged(t)
	ads := b.createTenant("ads", "--namespace --max-storage 1MiB --max-partitions 1 --max-groups 1 --max-transactional-ids 1")
	ads.must("topic create clicks")
	ads.must("group reset first --topic clicks --to 0 --yes")
	_, _, err := ads.connect(kgo.TransactionalID("first")).ProducerID(t.Context())
	b.check(err)

	etl := ads.addUser("ads.etl")
	etl.wantError("perf produce --topic clicks --client-id etl-1 --bytes 3MiB", exit.Rejected)
	_, err = kadm.NewClient(etl.connect().Client).UpdatePartitions(t.Context(), 2, "clicks")
	b.check(err)
	etl.wantError("group reset second --topic clicks --to 0 --yes", exit.Rejected)
	if _, _, err := etl.connect(kgo.TransactionalID("second")).ProducerID(t.Context()); err == nil {
		t.Error("got a second transactional ID, want an error")
	}
	for _, fields := range []map[string]any{
		{"key": "max_storage", "topic": "ads.clicks", "client_id": "etl-1"},
		{"key": "max_partitions", "topic": "ads.clicks"},
		{"key": "max_groups", "group": "ads.second", "topic": nil},
		{"key": "max_transactional_ids", "transactional_id": "ads.second"},
	} {
		fields["principal"] = "User:ads.etl"
		wantLine(t, lines, "request rejected", fields)
	}
}
