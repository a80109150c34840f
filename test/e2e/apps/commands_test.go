//go:build e2e

package apps

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// run runs a kaasd command against the cluster and returns its stdout.
func (c *cluster) run(stdin, command string) (string, error) {
	cmd := harness.Command(c.binary, append(strings.Fields(command), "--bootstrap-server", c.address)...)
	if c.login != "" {
		cmd.Args = append(cmd.Args, "--command-config", c.login)
	}
	var stderr strings.Builder
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %.1000s%s", command, err, out, &stderr)
	}
	return string(out), err
}

func (c *cluster) mustRun(stdin, command string) {
	c.t.Helper()
	_, err := c.run(stdin, command)
	must(c.t, err)
}

// want matches a pattern against the words of a command's output. It repeats the command, which
// must only read, because Kafka applies changes after it responds.
func (c *cluster) want(command, pattern string) {
	c.t.Helper()
	harness.Eventually(c.t, func() error {
		out, err := c.run("", command)
		if err == nil && !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) {
			err = fmt.Errorf("%s on %s: got %s, want %s", command, c.address, out, pattern)
		}
		return err
	})
}

// testSameFacts requires the same output from each cluster.
func testSameFacts(t *testing.T, binary string, addresses ...string) {
	for _, address := range addresses {
		c := newCluster(t, address)
		c.binary = binary
		c.mustRun("", "user add ann --generate")
		c.want("user list", `^USER AUTH ann scram-sha-512$`)
		c.mustRun("secret", "user set ann --password-stdin --mechanism scram-sha-256")
		c.want("user list", `^USER AUTH ann scram-sha-256, scram-sha-512$`)
		c.mustRun("", "user set ann --generate")
		c.mustRun("", "user remove ann --yes")
		c.want("user list", `^USER AUTH$`)
		c.wantFacts()
		c.wantRecordFacts()
	}
}

// wantFacts checks the commands for topics, groups and ACLs.
func (c *cluster) wantFacts() {
	// An older record would be deleted by the first retention check, which Kafka runs after 30 s.
	record := fmt.Sprintf(`{"topic":"t","partition":0,"offset":0,"timestamp":%d,"key":{"base64":"/w=="},"value":null,"headers":[]}`,
		time.Now().Add(-time.Minute).UnixMilli())
	c.mustRun("", "topic create t --partitions 1")
	c.want("topic describe t", ` 0 0 0 0 B CONFIG `)
	c.mustRun(record, "topic produce t --format json")
	c.transact("t", aborted, "kept")
	c.want("topic consume t", `^null kept$`)
	c.want("topic consume t --max-records 1 -o json", regexp.QuoteMeta(record))
	c.mustRun("", "topic alter t --config segment.ms=3600000")
	c.want("topic describe t", ` 0 5 5 \d+ B CONFIG VALUE SOURCE cleanup.policy delete default .* segment.ms 3600000 \(1h\) topic$`)

	c.mustRun("", "group reset share --share --topic t --to 3 --yes")
	c.want("group describe share", `share, Empty, 0 members, lag 2 .* t 0 3 5 2 -$`)
	for _, kind := range []string{"classic", "consumer", "streams"} {
		c.mustRun("", "group reset "+kind+" --topic t --to 1 --yes")
	}
	c.connect(kgo.ConsumerGroup("classic"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	c.connect(kgo.ConsumerGroup("consumer"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(), kgo.ServerSideBalancer(),
		kgo.Balancers(kgo.RangeBalancer()))
	c.joinStreamsGroup("streams", "t")
	c.connect(kgo.ShareGroup("queue"), kgo.ConsumeTopics("t"))
	c.want("group describe queue", `share, Stable, 1 member, .* t 0 \S+ 5 \S+ kgo `)
	for _, kind := range []string{"classic", "consumer"} {
		c.want("group describe "+kind, kind+`, Stable, 1 member, lag 4 .* t 0 1 5 4 kgo `)
	}
	c.want("group describe streams", `streams, \w+, 1 member, lag 4 .* t 0 1 5 4 `)
	c.want("group list", `share share share Empty streams streams streams`)
	c.want("group delete share --yes", `t 0 3 deleted group share$`)

	c.mustRun("", "acl add --user shop --producer --consumer --prefix --topic s. --group s.")
	c.want("acl list --user shop", `topic s. prefixed read,write,create,describe .* group s. prefixed read$`)
	c.want("acl remove --user shop --yes", `removed 5 ACLs$`)
	c.want("acl list --user shop", `^$`)
}

func (c *cluster) joinStreamsGroup(group, topic string) {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group = group
	req.MemberID = "member"
	req.RebalanceTimeoutMillis = 60_000
	req.ProcessID = new("process")
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{topic}}},
	}
	coordinator := c.admin.FindGroupCoordinators(c.t.Context(), group)[group].NodeID
	resp, err := req.RequestWith(c.t.Context(), c.client.Broker(int(coordinator)))
	must(c.t, err)
	if resp.ErrorCode != 0 {
		c.t.Fatalf("join streams group: got error %d, want none", resp.ErrorCode)
	}
}

func TestPositions(t *testing.T) {
	t.Parallel()
	_, c := runSingleNode(t, "--group-initial-rebalance-delay-ms=0")
	c.createTopic("t", 1, nil)
	now := time.Now()
	for _, hours := range []time.Duration{5, 3, 1} {
		c.produce(&kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "%dh", hours), Timestamp: now.Add(-hours * time.Hour)})
	}
	for _, position := range []string{"4h", now.Add(-4 * time.Hour).Format(time.RFC3339), "1"} {
		c.wantOutput("topic consume t --from "+position, true, `^3h\n1h\n<nil>`)
		c.wantOutput("topic consume t --follow --max-records 1 --from "+position, true, `^3h\n<nil>`)
		c.wantOutput("group reset g --topic t --dry-run --to "+position, true, `t +0 +- +1\n`)
	}
	c.wantOutput("topic consume t --from 1m", true, `^<nil>`)
	c.wantOutput("group reset g --topic t --dry-run --to 1m", true, `t +0 +- +3\n`)
	c.wantOutput("topic consume t --from 2026-01-31T08:00:00", false, `a time with a zone`)

	// An offset beyond the end means the end, not the start.
	for _, flags := range []string{"", "--group late"} {
		args := strings.Fields("topic consume t --follow --from 1000000 --max-records 1 --bootstrap-server " + c.address + " " + flags)
		follower := start(t, harness.Command(c.binary, args...))
		harness.Eventually(t, func() error {
			if follower.Exited() {
				return nil
			}
			c.produce(records("t", "key", "new")...)
			return errors.New("the consumer is still running")
		})
		if err := follower.Wait(); err != nil || !strings.HasSuffix(follower.Output(), "; using the end\nnew\n") {
			t.Errorf("%v: got %v and %q, want a new record", args, err, follower.Output())
		}
	}
}

func TestProduceTimesOut(t *testing.T) {
	t.Parallel()
	b, c := runSingleNode(t)
	c.createTopic("t", 1, nil)
	cmd := harness.Command(c.binary, "topic", "produce", "t", "--timeout", "2s", "--bootstrap-server", c.address)
	stdin, err := cmd.StdinPipe()
	must(t, err)
	producer := start(t, cmd)
	_, err = fmt.Fprintln(stdin, "first")
	must(t, err)
	c.wantNext(c.connect(kgo.ConsumeTopics("t")), "first")
	b.Pause()
	defer b.Resume()
	_, _ = fmt.Fprintln(stdin, "second") // a slow machine may have timed out already
	if err := producer.Wait(); err == nil || !strings.Contains(producer.Output(), "acknowledged nothing for 2s") {
		t.Errorf("got %v and %q, want a timeout", err, producer.Output())
	}
}
