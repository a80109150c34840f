//go:build e2e

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
)

// fakeProgram logs its call, and fails if that is call number $FAIL_AT.
const fakeProgram = `#!/bin/sh
echo "${0##*/} $*" >>"$CALLS"
[ "$(wc -l <"$CALLS")" -ne "$FAIL_AT" ] || exit 1
case "$*" in
*"member list") echo "1a, started, kaasd-etcd-1, https://kaasd-etcd-1.kaasd-etcd.kafka.svc:2380" ;;
*"get pvc"*) echo data-kaasd-0 ;;
esac
`

// TestProceduresStopAtFirstError fails each command of the manual's blocks that delete or admit
// something. The shell has no -e, like the terminal into which a reader pastes them.
func TestProceduresStopAtFirstError(t *testing.T) {
	const stopAdmitting = "kubectl -n kafka delete configmap kaasd-etcd-join --ignore-not-found"
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/deploy/helm/backup", 0o755))
	for _, name := range []string{"kubectl", "helm", "kaasd", "etcdctl", "etcdutl", "rclone", "restic", "docker", "deploy/helm/backup/wait.sh"} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(fakeProgram), 0o700))
	}
	for _, name := range []string{"config.tar", "tenants.yaml", "deploy/helm/backup/restore.yaml"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	for _, block := range []struct{ page, text, last string }{
		{page: "kubernetes.md", text: "--cascade=orphan"},
		{page: "kubernetes.md", text: "cluster.job.command=import"},
		{page: "kubernetes.md", text: "member add", last: stopAdmitting},
		{page: "kubernetes.md", text: "delete pvc -l"},
		{page: "kubernetes.md", text: "cluster.job.command=recover"},
		{page: "kubernetes.md", text: "delete secret kaasd-etcd-member"},
		{page: "kubernetes.md", text: "patch secret"},
		{page: "cluster-operations.md", text: "rclone sync store:kaasd/kaasd backup:"},
		{page: "cluster-operations.md", text: "&&\n     etcdutl"},
		{page: "cluster.md", text: "kaasd cluster recover"},
		{page: "backup.md", text: "job/kaasd-restore"},
		{page: "tenants.md", text: "tenant delete shop --delete-data --dry-run"},
		{page: "migration.md", text: "--access acl"},
	} {
		script := harness.ShellBlock(t, "docs/"+block.page, block.text)
		for _, shell := range []string{"sh", "bash"} {
			run := func(failAt int) ([]string, error) {
				calls := filepath.Join(t.TempDir(), "calls")
				cmd := harness.Command(shell, "-c", script)
				cmd.Dir = dir
				cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "CALLS=" + calls, fmt.Sprint("FAIL_AT=", failAt)}
				err := cmd.Run()
				return strings.Split(strings.TrimSpace(string(readFile(t, calls))), "\n"), err
			}
			all, err := run(0)
			if err != nil || len(all) < 2 {
				t.Fatalf("%s, %q: got %v after %q, want several commands that succeed", shell, block.text, err, all)
			}
			if block.last != "" && (all[0] != block.last || all[len(all)-1] != block.last) {
				t.Errorf("%s, %q: got %q, want %q first and last", shell, block.text, all, block.last)
			}
			for i := range all {
				want := slices.Clone(all[:i+1])
				if block.last != "" && i < len(all)-1 {
					want = append(want, block.last)
				}
				if got, err := run(i + 1); err == nil || !slices.Equal(got, want) {
					t.Errorf("%s, after a failure of %q: got %v and %q, want an error and %q", shell, all[i], err, got[i:], want[i:])
				}
			}
		}
	}
}
