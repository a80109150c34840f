package config

import (
	"os"
	"os/exec"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestDetectMemoryLimit(t *testing.T) {
	unknown := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	ram := memlimit.Limit(8 << 30)
	for _, tt := range []struct {
		name           string
		cgroup, system memlimit.Provider
		want, ceiling  int64
	}{
		{"cgroup limit", memlimit.Limit(512 << 20), ram, 512 << 20, 512 << 20},
		{"no cgroup limit", unknown, ram, 2 << 30, 8 << 30},
		{"cgroup limit above RAM", memlimit.Limit(1 << 50), ram, 2 << 30, 8 << 30},
		{"RAM unknown", memlimit.Limit(512 << 20), unknown, 512 << 20, 512 << 20},
		{"both unknown", unknown, unknown, 0, 0},
	} {
		if got, ceiling := detectMemoryLimit(tt.cgroup, tt.system); got != tt.want || ceiling != tt.ceiling {
			t.Errorf("%s: got %d below %d, want %d below %d", tt.name, got, ceiling, tt.want, tt.ceiling)
		}
	}
}

func TestMemoryLimitPacesCollectorUnlessVariablesDo(t *testing.T) {
	const mib = 1 << 20
	tests := map[string]struct {
		env             map[string]string
		percent         uint64
		lowest, highest int64 // of the soft limit, in MiB
	}{
		"neither":    {percent: 200, lowest: 400, highest: 600},
		"GOGC":       {env: map[string]string{"GOGC": "70"}, percent: 70, lowest: 800, highest: 800},
		"GOMEMLIMIT": {env: map[string]string{"GOMEMLIMIT": "900MiB"}, percent: 200, lowest: 900, highest: 900},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			// The pacing lasts as long as its process.
			if os.Getenv("PACED") == "" {
				cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
				cmd.Env = append(os.Environ(), "PACED=1", "GOGC="+test.env["GOGC"], "GOMEMLIMIT="+test.env["GOMEMLIMIT"])
				if output, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, output)
				}
				return
			}
			var c Config
			c.MemoryLimit = 1000 * mib
			c.ApplyMemoryLimit(test.env)
			percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
			metrics.Read(percent)
			if got := percent[0].Value.Uint64(); got != test.percent {
				t.Errorf("GOGC is %d, want %d", got, test.percent)
			}
			if got := debug.SetMemoryLimit(-1) / mib; got < test.lowest || got > test.highest {
				t.Errorf("the soft limit is %d MiB, want %d to %d", got, test.lowest, test.highest)
			}
		})
	}
}
