//go:build e2e

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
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

// varying matches a temporary directory, and the time in a job's name.
var varying = regexp.MustCompile(`tmp\.\w+|kaasd-backup-\d+`)

// TestProceduresStopAtFirstError fails each command of the manual's blocks and scripts that delete or admit
// something. The shell has no -e, like the terminal into which a reader pastes them.
func TestProceduresStopAtFirstError(t *testing.T) {
	const stopAdmitting = "kubectl -n kafka delete configmap kaasd-etcd-join --ignore-not-found"
	const chartScripts, backupScripts = "deploy/helm/kaasd/scripts/", "deploy/helm/backup/"
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/deploy", 0o755))
	harness.Run(t, harness.Command("cp", "-RL", deployDir+"/helm", dir+"/deploy"))
	for _, name := range []string{
		"kubectl", "helm", "kaasd", "etcdctl", "etcdutl", "rclone", "restic", "docker", backupScripts + "wait.sh", chartScripts + "wait.sh",
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(fakeProgram), 0o700))
	}
	for _, name := range []string{"config.tar", "tenants.yaml", "logins.json"} {
		must(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	for _, block := range []struct{ page, text, last string }{ // without a page, text is the command
		{text: chartScripts + "correct-storage-class.sh"},
		{text: chartScripts + "import.sh"},
		{text: chartScripts + "replace-etcd-member.sh kaasd-etcd-1", last: stopAdmitting},
		{text: chartScripts + "delete-etcd.sh"},
		{text: chartScripts + "recover.sh"},
		{text: chartScripts + "renew-etcd-certificates.sh"},
		{text: chartScripts + "renew-client-files.sh alice kaasd-tls kaasd.kafka.svc:9092"},
		{page: "cluster-operations.md", text: "rclone sync store:kaasd/kaasd backup:"},
		{page: "cluster-operations.md", text: "&&\n  etcdutl"},
		{page: "cluster.md", text: "kaasd cluster recover"},
		{page: "backup.md", text: backupScripts + "schedule.sh"},
		{page: "backup.md", text: backupScripts + "restore.sh"},
		{page: "tenants.md", text: "tenant delete shop --delete-data --dry-run"},
		{page: "migration.md", text: "--access acl"},
	} {
		script := block.text
		if block.page != "" {
			script = harness.ShellBlock(t, "docs/"+block.page, block.text)
		}
		for _, shell := range []string{"sh", "bash"} {
			run := func(failAt int) ([]string, error) {
				calls := filepath.Join(t.TempDir(), "calls")
				cmd := harness.Command(shell, "-c", script)
				cmd.Dir = dir
				cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "CALLS=" + calls, fmt.Sprint("FAIL_AT=", failAt), "REGISTRY=registry.example"}
				err := cmd.Run()
				text := varying.ReplaceAllString(string(readFile(t, calls)), "X")
				return strings.Split(strings.TrimSpace(text), "\n"), err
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
