package policy

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"kaasd/internal/input/watch"
)

func TestReloadStaysWithinMemoryLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "policy.yaml")
	write := func(users int) {
		if err := os.WriteFile(path, []byte("version: 1\nexempt: {users: ["+strings.Repeat("a,", users)+"]}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	active := 0
	write(5000)
	f, err := Open(path, nil, Memory{Limit: 2 << 20}, func(p *Policy) { active = len(p.Exempt.Users) }, zap.NewNop(), prometheus.NewRegistry())
	if err != nil || active != 5000 {
		t.Fatalf("at startup: got %d users, %v; want the whole file", active, err)
	}
	write(5001)
	if err := f.Reload(watch.TriggerSignal).Err; err == nil || !strings.Contains(err.Error(), "memory.limit") || active != 5000 {
		t.Errorf("above the budget: got %d users, %v; want 5000 and an error about memory.limit", active, err)
	}
	write(3000)
	if err := f.Reload(watch.TriggerSignal).Err; err != nil || active != 3000 {
		t.Errorf("within the budget: got %d users, %v; want 3000", active, err)
	}
}

// The parser's memory for each of these files is well within the limit.
func TestActivePolicyStaysWithinMemoryLimit(t *testing.T) {
	const pool, rule = "- {name: p%d, users: ['u%[1]d-*'], produce: 1000000}\n", "- {name: t%d, produce: 1MB, fetch: 1MB}\n"
	for _, c := range []struct {
		key, line   string
		n, maxPools int
		accepted    bool
	}{
		{"pools", pool, 400, -1, true},
		{"pools", pool, 500, -1, false},
		{"pools", pool, 500, 10, true},
		{"topics", rule, 600, -1, true},
		{"topics", rule, 1200, -1, false},
	} {
		path := filepath.Join(t.TempDir(), "policy.yaml")
		write := func(n int) {
			text := fmt.Appendf(nil, "version: 1\n%s:\n", c.key)
			for i := range n {
				text = fmt.Appendf(text, c.line, i)
			}
			if err := os.WriteFile(path, text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		active := 0
		open := func() (*File, error) {
			apply := func(p *Policy) { active = len(p.Pools) + len(p.Topics) }
			return Open(path, nil, Memory{Limit: 8 << 20, MaxPools: c.maxPools}, apply, zap.NewNop(), prometheus.NewRegistry())
		}
		expect := func(when string, err error, accepted bool) {
			rejected := err != nil && strings.Contains(err.Error(), "memory.limit of 8 MiB")
			if rejected == accepted || (active == c.n) != accepted {
				t.Errorf("%s with %d %s: got %d active and the error %v, want accepted = %t", when, c.n, c.key, active, err, accepted)
			}
		}
		write(1)
		f, err := open()
		if err != nil {
			t.Fatal(err)
		}
		write(c.n)
		expect("reload", f.Reload(watch.TriggerSignal).Err, c.accepted)
		_, err = open()
		expect("start", err, c.accepted)
	}
}
