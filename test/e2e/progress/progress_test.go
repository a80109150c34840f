//go:build e2e

package progress

import (
	"os/exec"
	"path/filepath"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

func TestThrottledGroupReadsEvenly(t *testing.T) {
	t.Parallel()
	CheckEvenGroup(t, harness.RunSingleNode(t, "--group-initial-rebalance-delay-ms=500"))
}

func TestThrottledGroupReadsEvenlyInACluster(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	CheckEvenGroup(t, harness.RunWithUsers(t, 2, nil, "--quota-model=kafka", "--quota-window-num=2", "--quota-scope=cluster"))
}

// The consumers are those that scripts/clients/build.sh builds for the soak.
func TestEveryClientProgressesUnderAQuota(t *testing.T) {
	soak.Only(t)
	t.Parallel()
	programs := filepath.Join(harness.Root(), "scripts", "clients")
	classes := harness.Cache("clients", "java-"+harness.KafkaVersion) + ":" + harness.Cache("kafka-clients-"+harness.KafkaVersion, "*")
	for name, program := range map[string][]string{
		"java":       harness.Java(classes, "Client").Args,
		"librdkafka": {harness.Cache("venv", "bin", "python"), filepath.Join(programs, "python", "confluent.py")},
		"franz-go":   {harness.Cache("clients", "go", "franz")},
		"sarama":     {harness.Cache("clients", "go", "sarama")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := harness.RunSingleNode(t)
			g := group{topic: name, members: 8, batch: 900_000, rounds: 4}
			g.consumer = func() *exec.Cmd {
				cmd := harness.Command(program[0], program[1:]...)
				cmd.Args = append(cmd.Args, "consume", "--bootstrap-server", b.Address, "--topic", name, "--group", name, "--session", "45")
				return cmd
			}
			g.check(t, b)
		})
	}
}
