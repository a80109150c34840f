package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

// numbered repeats text n times, with # as 00, 01 and so on.
func numbered(n int, text string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.ReplaceAll(text, "#", fmt.Sprintf("%02d", i)))
	}
	return all.String()
}

// One more round trip for each topic or group would exceed each bound.
func TestCommandsShareTheirRoundTrips(t *testing.T) {
	t.Parallel()
	const n = 64
	proxy := startLockstep(t)
	source, target := proxy.startBroker(t), proxy.startBroker(t)
	both := " --from-bootstrap " + source + " --bootstrap-server " + target
	offsets := numbered(n, "g#,t#,0,0\n")
	copied := numbered(n, "copied topic t# to t#: 1 partition, 0 new records\n") + numbered(n, "moved group g#\n")
	for _, tt := range []struct {
		command, want       string
		rounds, connections int
	}{
		{"topic create" + numbered(n, " t#"), numbered(n, "created topic t#\n"), 60, 3},
		{"group reset --yes --from-file " + writeFile(t, offsets), numbered(n, "reset 1 offset of group g#\n"), 70, 2},
		{"group reset all --to 1h --dry-run" + numbered(n, " --topic t#"), "t63", 60, 2},
		{"group describe", "group g63: classic, Empty", 60, 2},
		{"group export", offsets, 60, 2},
		{"topic copy --all --keep-offsets" + both, copied, 130, 5},
		{"topic copy --all --keep-offsets" + both, copied, 130, 5},
		{"cluster compare" + both, "gaps: 0, unchecked: 0", 165, 4},
		{"group delete --yes" + numbered(n, " g#"), numbered(n, "deleted group g#\n"), 70, 2},
		{"topic delete --dry-run" + numbered(n, " t#"), "t63", 60, 2},
		{"topic delete --yes" + numbered(n, " t#"), numbered(n, "deleted topic t#\n"), 70, 3},
	} {
		out := mustRun(t, []string{"KAASD_BOOTSTRAP_SERVER=" + source}, strings.Fields(tt.command)...)
		if !strings.Contains(out, tt.want) {
			t.Errorf("%.30s: got %s, want %s", tt.command, out, tt.want)
		}
		got := proxy.take()
		t.Logf("%.30s: %+v", tt.command, got)
		if got.rounds > tt.rounds || got.connections > tt.connections || got.mostChanges > client.MaxChanges {
			t.Errorf("%.30s: want at most %d rounds, %d connections and 8 changes at once", tt.command, tt.rounds, tt.connections)
		}
	}
}

func TestErrorsAndNotesStayWithTheirItems(t *testing.T) {
	s := startCopySite(t)
	s.must("tenant set a max-partitions=12")
	s.a.wantError("topic create"+numbered(20, " t#"), exit.Rejected, "^"+numbered(12, "created topic t#\n")+".*topic t12:")
	s.a.want("topic create --if-not-exists"+numbered(12, " t#"), numbered(12, "topic t# exists.*\n"))
	s.b.must("topic create --config retention.ms=1h" + numbered(12, " t#"))
	s.b.want("topic copy --all --from-command-config "+s.a.login, numbered(12, "note: topic t# loses.*\n"))
	s.b.wantError("topic delete --yes"+numbered(9, " t# missing#"), exit.Rejected,
		"^"+numbered(9, "deleted topic t#\n")+numbered(9, ".*topic missing#: UNKNOWN_TOPIC.*\n")+"$")
	s.b.wantError("cluster compare --skip acls,quotas --from-bootstrap "+s.address+" --from-command-config "+s.a.login,
		exit.Failed, numbered(9, "gap: topic t#: is missing\n")+"gaps: 9,")
}

// The quota allows a burst of 220 partitions.
func TestCopyWaitsForAMutationQuota(t *testing.T) {
	s := startCopySite(t)
	s.a.must("topic create --partitions 10" + numbered(26, " t#"))
	s.must("quota set --user b mutation=20")
	s.b.want("topic copy --all --from-command-config "+s.a.login, numbered(26, "copied topic t# .*\n"))
	s.b.want("topic delete --yes"+numbered(2, " t#"), numbered(2, "deleted topic t#\n"))
}

func TestLongThrottleRejectsAMutationAndExtendsTimeouts(t *testing.T) {
	s := startCopySite(t)
	s.must("quota set --user a mutation=0.1")
	s.a.must("topic create t --partitions 20")
	c := s.client(s.a)
	if err := c.DeleteTopic(t.Context(), "t"); !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
		t.Fatalf("got %v, want THROTTLING_QUOTA_EXCEEDED", err)
	}
	dial := c.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	conn, err := dial(t.Context(), "tcp", s.address)
	s.ok(err)
	s.ok(conn.SetReadDeadline(time.Now().Add(time.Second)))
	time.AfterFunc(1200*time.Millisecond, func() { conn.Close() })
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want no timeout during the throttle", err)
	}
}
