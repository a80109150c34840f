//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

const inputPartitions = 12

// groupBroker is a broker with short group timeouts and the topics "input" and "counts".
type groupBroker struct {
	*harness.Broker
	t        *testing.T
	client   *kgo.Client
	admin    *kadm.Client
	readers  []func() string // what each member has printed
	produced int
}

func runGroupBroker(t *testing.T) *groupBroker {
	b := &groupBroker{t: t, Broker: harness.RunBroker(t, "--group-initial-rebalance-delay-ms=0", "--group-streams-initial-rebalance-delay-ms=0",
		"--group-consumer-heartbeat-interval-ms=300", "--group-consumer-session-timeout-ms=10000",
		"--group-share-heartbeat-interval-ms=300", "--group-share-session-timeout-ms=10000",
		"--group-streams-heartbeat-interval-ms=300", "--group-streams-session-timeout-ms=10000")}
	b.connectAdmin()
	_, err := b.admin.CreateTopics(t.Context(), inputPartitions, 1, nil, "input", "counts")
	b.must(err)
	return b
}

func (b *groupBroker) connectAdmin() {
	b.client = b.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	b.admin = kadm.NewClient(b.client)
}

// KillAndRestart also replaces the test's own client, whose dead connections to a cluster
// could use up its four tries of a metadata request. Members keep their clients.
func (b *groupBroker) KillAndRestart(t testing.TB) {
	t.Helper()
	b.client.Close()
	b.Broker.KillAndRestart(t)
	b.connectAdmin()
}

func (b *groupBroker) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *groupBroker) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Address), kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(time.Second))...)
	b.must(err)
	b.t.Cleanup(client.Close)
	return client
}

// startProcess runs a member until the test ends.
func (b *groupBroker) startProcess(cmd *exec.Cmd) *harness.Process {
	p, err := harness.Start(cmd)
	b.must(err)
	b.t.Cleanup(func() {
		if p.Kill(); b.t.Failed() {
			b.t.Logf("%s:\n%s", cmd, p.Output())
		}
	})
	b.readers = append(b.readers, p.Output)
	return p
}

func (b *groupBroker) startLibrdkafka(protocol, topic string) *harness.Process {
	return b.startProcess(harness.Command(harness.Cache("venv", "bin", "python"), "testdata/groups/member.py", b.Address, "g", protocol, topic))
}

func (b *groupBroker) startFranz(options ...kgo.Opt) *kgo.Client {
	client := b.connect(append(options, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("input"), kgo.GreedyAutoCommit(),
		kgo.AutoCommitInterval(200*time.Millisecond), kgo.HeartbeatInterval(300*time.Millisecond))...)
	b.readInBackground(client)
	return client
}

// readInBackground adds the client's records to the output, as "<key=value>".
func (b *groupBroker) readInBackground(client *kgo.Client) {
	var mu sync.Mutex
	var out strings.Builder
	go func() {
		for ctx := client.Context(); ctx.Err() == nil; {
			fetches := client.PollFetches(ctx)
			mu.Lock()
			fetches.EachRecord(func(r *kgo.Record) { fmt.Fprintf(&out, "<%s=%s>", r.Key, r.Value) })
			mu.Unlock()
		}
	}()
	b.readers = append(b.readers, func() string {
		mu.Lock()
		defer mu.Unlock()
		return out.String()
	})
}

func (b *groupBroker) wasRead(text string) bool {
	for _, output := range b.readers {
		if strings.Contains(output(), text) {
			return true
		}
	}
	return false
}

// produce writes one record to each partition and returns the values.
func (b *groupBroker) produce(prefix string) (values []string) {
	b.produced++
	for p := range int32(inputPartitions) {
		values = append(values, fmt.Sprintf("%s-%02d", prefix, p))
		b.must(b.client.ProduceSync(b.t.Context(), &kgo.Record{Topic: "input", Partition: p, Value: []byte(values[p])}).FirstErr())
	}
	return values
}

// wantWorking waits until the group "g" is stable, and reads and commits new records.
func (b *groupBroker) wantWorking(groupType string, members float64) {
	b.t.Helper()
	b.must(b.WaitUntil(func() bool {
		groups, _ := b.admin.ListGroupsByType(b.t.Context(), []string{groupType})
		return groups["g"].State == "Stable" && b.members("g") == members
	}))
	for _, value := range b.produce(fmt.Sprint("round", b.produced)) {
		b.must(b.WaitUntil(func() bool { return b.wasRead(value) }))
	}
	b.wantLag("g", 0)
}

// members returns the size of a group in /metrics.
func (b *groupBroker) members(group string) float64 {
	return b.Metrics(b.t)[fmt.Sprintf("kaasd_group_members{group=%q}", b.Stored(group))]
}

// wantLag waits until /metrics and /v1/groups report this lag on the topic "input".
func (b *groupBroker) wantLag(group string, want float64) {
	b.t.Helper()
	b.must(b.WaitUntil(func() bool {
		got, ok := b.Metrics(b.t)[fmt.Sprintf("kaasd_group_lag{group=%q,topic=%q}", b.Stored(group), b.Stored("input"))]
		return ok && got == want && slices.ContainsFunc(b.All(), func(each *harness.Broker) bool { return b.listedLag(each, group) == want })
	}))
}

// listedLag returns a group's lag on the topic "input" in /v1/groups, or -1.
func (b *groupBroker) listedLag(broker *harness.Broker, group string) float64 {
	resp, err := http.Get("http://" + broker.HTTP + "/v1/groups")
	b.must(err)
	defer resp.Body.Close()
	var listing struct {
		Groups []struct {
			Name   string
			Topics []struct {
				Topic string
				Lag   float64
			}
		}
	}
	b.must(json.NewDecoder(resp.Body).Decode(&listing))
	for _, g := range listing.Groups {
		for _, t := range g.Topics {
			if g.Name == b.Stored(group) && t.Topic == b.Stored("input") {
				return t.Lag
			}
		}
	}
	return -1
}

func (b *groupBroker) tool(commandLine string) *exec.Cmd {
	words := strings.Fields(commandLine)
	return harness.Tool(words[0], append(words[1:], "--bootstrap-server", b.Address)...)
}

func (b *groupBroker) wantToolOutput(commandLine, pattern string) {
	b.t.Helper()
	words := strings.Fields(commandLine + " --bootstrap-server " + b.Address)
	out := harness.RunTool(b.t, words[0], words[1:]...)
	if !regexp.MustCompile(pattern).MatchString(out) {
		b.t.Errorf("%s: output does not match %q:\n%s", commandLine, pattern, out)
	}
}

// Java, librdkafka and franz-go share one group while members and the broker are killed.
func TestConsumerProtocol(t *testing.T) {
	t.Parallel()
	b := runGroupBroker(t)
	b.startProcess(b.tool("VerifiableConsumer --topic input --group-id g --group-protocol consumer --verbose --enable-autocommit --group-instance-id static"))
	b.startLibrdkafka("consumer", "^inp.*")
	b.startFranz(kgo.ServerSideBalancer())
	victims := []*harness.Process{
		b.startLibrdkafka("consumer", "input"),
		b.startProcess(b.tool("consumer.ConsoleConsumer --topic input --group g --from-beginning --command-property group.protocol=consumer")),
	}
	b.wantWorking("consumer", 5)
	for _, p := range victims {
		p.Kill()
	}
	b.wantWorking("consumer", 3)
	b.KillAndRestart(t)
	b.wantWorking("consumer", 3)

	described, err := b.admin.DescribeConsumerGroups(t.Context(), "g")
	b.must(err)
	for _, m := range described["g"].Members {
		if m.MemberType != 1 {
			t.Errorf("%s fell back to the classic protocol", m.ClientID)
		}
	}
	b.wantToolOutput("GroupsCommand --list", `g +Consumer +consumer`)
	b.wantToolOutput("consumer.group.ConsumerGroupCommand --describe --group g", `g +input +11 +3 +3 +0 `)
	b.wantToolOutput("consumer.group.ConsumerGroupCommand --describe --group g --state --verbose", `uniform +\w+ +\d+ +\d+ +\d`)
}

func TestStoppedGroupReportsLag(t *testing.T) {
	t.Parallel()
	for groupType, options := range map[string][]kgo.Opt{"classic": nil, "consumer": {kgo.ServerSideBalancer()}} {
		t.Run(groupType, func(t *testing.T) {
			b := runGroupBroker(t)
			member := b.startFranz(options...)
			b.wantWorking(groupType, 1)
			b.must(member.CommitUncommittedOffsets(t.Context())) // a partition without a commit has no lag
			member.Close()
			b.produce("unread")
			b.wantLag("g", inputPartitions)
		})
	}
}

// Eager and cooperative classic members keep consuming through both conversions.
func TestConsumerProtocolMigration(t *testing.T) {
	t.Parallel()
	for name, startClassic := range map[string]func(*groupBroker){
		"eager librdkafka":     func(b *groupBroker) { b.startLibrdkafka("classic", "input") },
		"cooperative franz-go": func(b *groupBroker) { b.startFranz() },
		"eager Java": func(b *groupBroker) {
			b.startProcess(b.tool("consumer.ConsoleConsumer --topic input --group g --from-beginning --command-property group.protocol=classic " +
				"--command-property heartbeat.interval.ms=300 --command-property auto.commit.interval.ms=200"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := runGroupBroker(t)
			startClassic(b)
			b.wantWorking("classic", 1)
			upgraded := b.startFranz(kgo.ServerSideBalancer())
			b.wantWorking("consumer", 2)
			b.KillAndRestart(t)
			b.wantWorking("consumer", 2)
			upgraded.Close()
			b.wantWorking("classic", 1)
		})
	}
}
