//go:build e2e

package e2e

import (
	"os/exec"
	"testing"

	"kaasd/test/harness"
)

// Bash expands PS4 in a background job before the job opens its output. The delay there keeps
// the previous broker's ready line in the log, as a busy machine can.
const restartSlowly = `. scripts/lib.sh
start_broker
PS4='$((pid = BASHPID))$(if [[ $pid != $$ && -z $broker_pid ]]; then sleep 0.3; fi) '
set -x
start_broker
: <>"/dev/tcp/${plain/://}"
`

func TestShellSuiteWaitsForARestartedBroker(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "bash", "-c", restartSlowly)
	cmd.Dir = harness.Root()
	cmd.Env = append(cmd.Environ(), "KAASD_BINARY="+harness.Binary(t))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("connecting after start_broker: %v\n%s", err, out)
	}
}
