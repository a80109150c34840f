//go:build !nocluster

package cli

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/kafka"
)

// commandCase is a command and a pattern for its stdout followed by its stderr.
type commandCase struct {
	command string
	code    int
	output  string
}

func runInOrder(t *testing.T, b *brokertest.Broker, cases []commandCase) {
	t.Helper()
	env := []string{"KAASD_BOOTSTRAP_SERVER=" + b.Plain, "KAASD_HTTP_LISTEN=" + b.HTTP}
	for _, tt := range cases {
		code, stdout, stderr := run(env, strings.Fields(tt.command)...)
		if code != tt.code || !regexp.MustCompile("(?s)"+tt.output).MatchString(stdout+stderr) {
			t.Fatalf("%s: got exit %d, want %d and %q:\n%s%s", tt.command, code, tt.code, tt.output, stdout, stderr)
		}
	}
}

func TestQuotaCommandsReachEachBrokerOfUserModel(t *testing.T) {
	b := brokertest.StartCluster(t, 3).Broker(1)
	file := writeFile(t, "Quota configs for user-principal 'a' are producer_byte_rate=3145728.0\n")
	runInOrder(t, b, []commandCase{
		{"quota set --user a produce=1MiB", exit.OK, `^(broker \d:\nuser a\n[^\n]*none -> 1 MiB/s\n  forecast: [^\n]*\n){3}(note: [^\n]*\n){2}$`},
		{"quota describe", exit.OK, `^(broker \d:\nENTITY[^\n]*\nuser a[^\n]*\n){3}$`},
		{"quota export", exit.OK, `1048576`},
		{"quota set --user a produce=2MiB --broker 2", exit.OK, `^broker 2:\nuser a\n[^\n]*1 MiB/s -> 2 MiB/s\n  forecast: [^\n]*\nnote`},
		{"quota describe --all-levels", exit.OK, `broker 1:.*1 MiB.*broker 2:.*2 MiB/s +- +2 MiB.*broker 3:.*1 MiB`},
		{"quota describe", exit.OK, `warning: brokers \[2\] have other quotas than broker 1.*quota.model=kafka`},
		{"quota describe --all-levels --broker 2 --http http://" + b.HTTP, exit.Usage, `belongs to broker 1, not 2`},
		{"quota export", exit.Failed, `^kaasd: broker 1 and broker 2 have different quotas`},
		{"quota export --broker 2", exit.OK, `2097152`},
		{"quota import --yes " + file, exit.OK, `1 MiB/s -> 3 MiB.*2 MiB/s -> 3 MiB.*1 MiB/s -> 3 MiB`},
		{"quota set --client-id c produce=1MiB", exit.Rejected, `broker 1 rejected.*broker 2 rejected.*broker 3 rejected`},
		{"quota unset --user a --all --broker 3", exit.OK, `3 MiB/s -> none`},
		{"quota describe --broker 9", exit.Usage, `9 is not one of the live brokers \[1 2 3\]`},
		{"quota describe --broker host:9092", exit.Usage, `not a broker ID or all`},
		{"quota resolve --user a", exit.OK, `broker 1 of a cluster; usage and limits are per broker`},
	})

	var described struct {
		Quotas  []struct{}
		Brokers []struct {
			Broker int
			Quotas []struct{}
		}
	}
	stdout := mustRun(t, nil, "quota", "describe", "-o", "json", "--bootstrap-server", b.Plain)
	if err := json.Unmarshal([]byte(stdout), &described); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(described), "{[{}] [{1 [{}]} {2 [{}]} {3 []}]}"; got != want {
		t.Errorf("got %s, want %s:\n%s", got, want, stdout)
	}
}

func TestQuotaCommandsChangeKafkaModelOnce(t *testing.T) {
	c := brokertest.StartCluster(t, 2, func(c *broker.Config) { c.Quota.Model, c.Quota.Scope = "kafka", "cluster" })
	const shared = `broker 2 of a cluster; usage is its own, but all brokers share`
	runInOrder(t, c.Broker(2), []commandCase{
		{"quota set --client-id c produce=1MiB --broker all", exit.OK, `^client-id c\n[^\n]*none -> 1 MiB/s\n  forecast: [^\n]*\n$`},
		{"quota set --client-id c produce=2MiB --broker 1", exit.Usage, `applies every quota change to all brokers`},
		{"quota describe", exit.OK, `^ENTITY`},
		{"quota describe --broker all", exit.OK, `^broker 1:.*1 MiB.*broker 2:.*1 MiB`},
		{"quota resolve --client-id c", exit.OK, `1 MiB/s.*` + shared},
		{"quota top --once --interval 100ms", exit.OK, `1 MiB/s.*sum of brokers \[1 2\]`},
		{"quota top --once --interval 100ms --all-brokers=false", exit.OK, `1 MiB/s.*` + shared},
		{"quota suggest", exit.OK, `measured on brokers \[1 2\]`},
	})
}

func TestRollingRestartChangesQuotaModel(t *testing.T) {
	c := brokertest.StartCluster(t, 3)
	restart := func(id kafka.BrokerID) {
		c.Stop(id)
		if _, err := c.Try(id, func(c *broker.Config) { c.Quota.Model, c.Quota.Scope = "kafka", "cluster" }); err != nil {
			t.Fatal(err)
		}
		c.AwaitBalance()
	}
	restart(1)
	const users = 8 // each command may identify and reach other brokers
	for i := range users {
		mustRun(t, nil, "quota", "set", "--bootstrap-server", c.Broker(2).Plain, "--user", fmt.Sprint("u", i), "produce=1MiB")
	}
	restart(2)
	restart(3)
	want := fmt.Sprintf(`^(broker \d:\nENTITY[^\n]*\n(user u\d +1 MiB/s[^\n]*\n){%d}){3}$`, users)
	runInOrder(t, c.Broker(3), []commandCase{{"quota describe --broker all", exit.OK, want}})
}
