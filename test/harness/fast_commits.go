package harness

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"testing"
)

const (
	// FastCommitFlag turns fast commits on, at the highest rate.
	FastCommitFlag = "--cluster-fast-commit-rate=1MiB"
	// CopiedBytes is the series of the bytes that a broker has committed through etcd.
	CopiedBytes = `kaasd_cluster_committed_bytes_total{path="etcd"}`
)

// WithFastCommits reports whether the environment has FAST_COMMITS=1. NewCluster then gives
// the brokers FastCommitFlag.
func WithFastCommits(t testing.TB) bool {
	t.Helper()
	value := os.Getenv("FAST_COMMITS")
	if value != "" && value != "1" {
		t.Fatalf("FAST_COMMITS is %q, want 1", value)
	}
	return value == "1"
}

// SkipWithFastCommits skips a test that cannot run with FAST_COMMITS=1.
func SkipWithFastCommits(t testing.TB, reason string) {
	t.Helper()
	if WithFastCommits(t) {
		t.Skip("not with FAST_COMMITS=1: " + reason)
	}
}

// AwaitFastCommits waits until the broker reports a state of its fast commits: on, off or
// paused. It returns the reason.
func (n *Node) AwaitFastCommits(t testing.TB, state string) (reason string) {
	t.Helper()
	Eventually(t, func() error {
		resp, err := http.Get("http://" + n.HTTP + "/v1/cluster")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		var status struct {
			FastCommits struct{ State, Reason string } `json:"fast_commits"`
		}
		err = json.NewDecoder(resp.Body).Decode(&status)
		if got := status.FastCommits; err != nil || got.State != state {
			return fmt.Errorf("broker %d: got the fast commits %+v and error %v, want the state %s", n.ID, got, err, state)
		}
		reason = status.FastCommits.Reason
		return nil
	})
	return reason
}
