//go:build e2e

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kaasd/test/harness"
)

// The program behind "make cluster" serves a stock client and leaves nothing behind.
func TestLocalCluster(t *testing.T) {
	t.Parallel()
	program, tmp := filepath.Join(t.TempDir(), "localcluster"), t.TempDir()
	harness.Run(t, exec.Command("go", "build", "-ldflags=-s", "-o", program, "kaasd/test/localcluster"))
	cmd := exec.Command(program, "-kaasd", harness.Binary(t), "-etcd", "3", "--", "--cluster-fast-commit-rate=1MiB")
	cmd.Env = append(cmd.Environ(), "TMPDIR="+tmp)
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	defer p.Kill()
	harness.Must(t, p.WaitForOutput("Ctrl-C"))
	bootstrap := regexp.MustCompile(`bootstrap servers: (.*)`).FindStringSubmatch(p.Output())[1]
	if got := strings.Count(p.Output(), "etcd member "); got != 3 {
		t.Errorf("got %d members of etcd, want 3:\n%s", got, p.Output())
	}

	harness.CreateTopic(t, strings.Split(bootstrap, ","), "events", brokers, nil)
	want := []string{"a", "b", "c"}
	for partition, value := range want {
		producer := exec.Command("kcat", "-b", bootstrap, "-P", "-t", "events", "-p", fmt.Sprint(partition), "-X", "enable.idempotence=true")
		producer.Stdin = strings.NewReader(value + "\n")
		harness.Run(t, producer)
	}
	got := strings.Fields(harness.Run(t, exec.Command("kcat", "-b", bootstrap, "-q", "-c", "3", "-X", "auto.offset.reset=earliest", "-G", "group", "events")))
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("consumed %q, want %q", got, want)
	}

	harness.Must(t, syscall.Kill(p.PID(), syscall.SIGINT))
	harness.Must(t, p.Wait())
	if left, err := os.ReadDir(tmp); len(left) > 0 || err != nil {
		t.Errorf("got files %v and error %v, want none", left, err)
	}
}
