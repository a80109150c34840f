//go:build e2e

package container

import (
	"os/exec"
	"slices"
	"testing"
	"time"

	"kaasd/test/harness"
	"kaasd/test/harness/container"
)

// A container without its limits, or one that counts nothing, would pass every other test.

func start(t *testing.T, c *container.Container, script string) *harness.Process {
	args := slices.Concat(c.Launcher, []string{"sh", "-c", script})
	p, err := harness.Start(exec.Command(args[0], args[1:]...))
	harness.Must(t, err)
	t.Cleanup(p.Kill)
	return p
}

func TestContainerCountsKills(t *testing.T) {
	c := container.NewNode(t).Add(container.Options{Memory: 32 * mib, Processors: 7})
	p := start(t, c, `echo $GOMAXPROCS; exec dd if=/dev/zero of=/dev/null bs=64M count=1`)
	err := p.Wait()
	if kills := c.Stats().Kills; err == nil || kills != 1 || p.Output() != "7\n" {
		t.Errorf("got %d kills, the error %v and the output %q, want one kill after the output 7", kills, err, p.Output())
	}
}

func TestContainerLimitsCPU(t *testing.T) {
	tests := map[string]struct {
		options container.Options
		setup   func(*container.Node, *container.Container)
		paused  bool
	}{
		"container": {options: container.Options{Cores: 0.2}, paused: true},
		"pod":       {setup: func(_ *container.Node, c *container.Container) { c.LimitPodCPU(0.2) }, paused: true},
		"neighbor": {
			options: container.Options{Shares: 102, OneCore: true},
			setup:   func(n *container.Node, _ *container.Container) { n.StartNeighbor(2048) },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			node := container.NewNode(t).Reserve()
			c := node.Add(test.options)
			if test.setup != nil {
				test.setup(node, c)
			}
			before := c.Stats()
			p := start(t, c, "while :; do :; done")
			time.Sleep(time.Second)
			p.Kill()
			if got := p.TotalCPU(); got > 500*time.Millisecond {
				t.Errorf("a loop got %v of a second, want about a fifth or less", got)
			}
			if got := c.Stats().PausedSince(before); (got > 0.5) != test.paused {
				t.Errorf("it was paused in %.2f of its periods, want pauses: %t", got, test.paused)
			}
		})
	}
}
