package harness

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// ChartCommit is the commit of 0.7.0, the first release whose Helm chart can run etcd.
var ChartCommit = Releases["0.7.0"]

// ReleasedChart returns the directory of a copy of the Helm chart of ChartCommit.
func ReleasedChart(t testing.TB) string {
	t.Helper()
	if shallow := Run(t, exec.Command("git", "rev-parse", "--is-shallow-repository")); strings.HasPrefix(shallow, "true") {
		t.Skipf("a shallow clone lacks release %s (run git fetch --unshallow)", ChartCommit)
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "deploy.tar")
	Run(t, exec.Command("git", "-C", Root(), "archive", "-o", archive, ChartCommit, "deploy"))
	Run(t, exec.Command("tar", "-xf", archive, "-C", dir))
	return filepath.Join(dir, "deploy", "helm", "kaasd")
}
