package policy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

func TestReloadAuditsEachChange(t *testing.T) {
	many := strings.Repeat("u,", 30)
	tests := []struct {
		old, next string
		want      []string
	}{
		{"broker: {produce: 1000}", "broker: {produce: 1kB} # the same", nil},
		{"broker: {produce: 5, mode: observe}", "broker: {produce: 5, fair_budgets: false}",
			[]string{"broker total changed map[new:map[fair_budgets:false mode:enforce] old:map[fair_budgets:true mode:observe]]"}},
		{"pools: [{name: a, users: [a], produce: 5}, {name: b, users: [b]}]", "pools: [{name: a, users: [a], produce: 6, max_groups: 2, burst: 1m}]",
			[]string{
				"pool changed map[new:map[burst:1m0s max_groups:2 produce:6] old:map[produce:5] pool:a]",
				"pool removed map[new:map[] old:map[mode:enforce users:[b] weight:1] pool:b]",
			}},
		{"pools: [{name: a, users: [a]}, {name: b, users: [b]}]", "pools: [{name: b, users: [b]}, {name: a, users: [a]}]",
			[]string{"order of pools changed map[]"}},
		{"", "topics: [{name: t, fetch: 5}]", []string{"topic rule added map[new:map[fetch:5 mode:enforce] old:map[] topic:t]"}},
		{"quotas: [{user: a, produce: 1}]", "quotas: [{user: a, produce: 2}]",
			[]string{"base quota changed map[entity:user a new:map[producer_byte_rate:2] old:map[producer_byte_rate:1]]"}},
		{"exempt: {users: [" + many + "]}", "exempt: {users: [" + many + "eve]}",
			[]string{"exempt clients changed map[new:map[users:[eve (30 more)]] old:map[users:[(30 more)]]]"}},
	}
	for _, tt := range tests {
		path := filepath.Join(t.TempDir(), "policy.yaml")
		write := func(text string) {
			if err := os.WriteFile(path, []byte("version: 1\n"+text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(tt.old)
		core, logs := observer.New(zap.InfoLevel)
		f, err := Open(path, func(kafka.Entity, string, float64) error { return nil }, Memory{}, func(*Policy) {}, zap.New(core), prometheus.NewRegistry())
		if err != nil {
			t.Fatal(err)
		}
		write(tt.next)
		if err := f.Reload(watch.TriggerSignal).Err; err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, e := range logs.FilterLoggerName("audit").All() {
			fields := e.ContextMap()
			delete(fields, "file")
			got = append(got, fmt.Sprint(e.Message, " ", fields))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s -> %s: %s", tt.old, tt.next, diff)
		}
	}
}

// Each call copies the peaks of all client IDs.
func TestReloadAsksOnceForItsForecasts(t *testing.T) {
	policyOf := func(names ...string) *Policy {
		p := &Policy{Quotas: map[kafka.Entity]map[string]float64{}}
		for _, name := range names {
			p.Quotas[kafka.UserEntity(name)] = map[string]float64{kafka.ProducerByteRate: 1}
		}
		return p
	}
	core, logs := observer.New(zap.InfoLevel)
	calls := 0
	auditChanges(watch.NewAudit(zap.New(core), "policy.yaml"), policyOf("kept"), policyOf("a", "kept", "b"), func(entities ...kafka.Entity) (fields []zap.Field) {
		calls++
		for _, entity := range entities {
			fields = append(fields, zap.Stringer("forecast", entity))
		}
		return fields
	})
	if calls != 1 || logs.Len() != 2 {
		t.Errorf("got %d calls for %d lines, want 1 for 2", calls, logs.Len())
	}
	for _, line := range logs.All() {
		if fields := line.ContextMap(); fields["forecast"] != fields["entity"] {
			t.Errorf("got %v, want the forecast of the line's entity", fields)
		}
	}
}
