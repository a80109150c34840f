package policy

import (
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
	f, err := Open(path, nil, 2<<20, func(p *Policy) { active = len(p.Exempt.Users) }, zap.NewNop(), prometheus.NewRegistry())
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
