//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// A stateful application counts exactly once while an instance and the broker are killed.
func TestStreamsProtocol(t *testing.T) {
	t.Parallel()
	b := runGroupBroker(t)
	b.wantToolOutput("ConfigCommand --alter --group counter --add-config streams.num.standby.replicas=1", "Completed")
	start := func() *harness.Process {
		classPath := harness.Cache("kafka-streams-"+harness.KafkaVersion, "*")
		return b.startProcess(harness.Java(classPath, "testdata/groups/CountValues.java", b.Address, t.TempDir(), harness.FreeAddress()))
	}
	survivor, victim := start(), start()
	b.readInBackground(b.connect(kgo.ConsumeTopics("counts"), kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	wantCounting := func(members, standbys int) {
		t.Helper()
		b.must(survivor.WaitUntil(func() bool { return b.streamsGroupIsStable(members, standbys) }))
		for _, value := range b.produce("word") {
			b.must(survivor.WaitUntil(func() bool { return b.wasRead(fmt.Sprintf("<%s=%d>", value, b.produced)) }))
		}
	}
	wantCounting(2, inputPartitions)
	b.must(survivor.WaitForOutput("endpoints=2"))
	victim.Kill()
	wantCounting(1, 0)
	b.KillAndRestart(t)
	wantCounting(1, 0)
	b.wantLag("counter", 0)
	if b.wasRead("=4>") {
		t.Error("a record was counted twice")
	}

	const tool = "streams.StreamsGroupCommand --group counter "
	b.wantToolOutput(tool+"--describe", `counter +input +11 +0`)
	survivor.Kill()
	b.wantToolOutput(tool+"--describe --topology", `KSTREAM-AGGREGATE`)
	b.wantToolOutput("GroupsCommand --list", `counter +Streams +streams`)
	b.must(b.WaitUntil(func() bool { return b.members("counter") == 0 }))
	b.wantToolOutput(tool+"--reset-offsets --input-topic input --to-earliest --execute", `counter +input +11 +0`)
	b.wantLag("counter", 3*inputPartitions)
	b.wantToolOutput(tool+"--delete --delete-all-internal-topics", `successful`)
	if topics := harness.Metrics(t, b.HTTP)["kaasd_topics"]; topics != 2 {
		t.Errorf("got %v topics, want no internal ones", topics)
	}
}

func (b *groupBroker) streamsGroupIsStable(members, standbys int) bool {
	coordinator := b.admin.FindGroupCoordinators(b.t.Context(), "counter")["counter"].NodeID
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{"counter"}}).RequestWith(b.t.Context(), b.client.Broker(int(coordinator)))
	if err != nil {
		return false
	}
	g := resp.Groups[0]
	for _, m := range g.Members {
		for _, tasks := range m.Assignment.StandbyTasks {
			standbys -= len(tasks.Partitions)
		}
	}
	return g.State == "Stable" && len(g.Members) == members && standbys == 0
}
