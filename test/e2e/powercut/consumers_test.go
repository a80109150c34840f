//go:build e2e && linux

package powercut

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/e2e/numbered"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// committer is a way to run testdata/commit.py or its Java version. It is also the name of the group.
type committer struct{ library, protocol, mode string }

func (c committer) String() string { return c.library + "-" + c.protocol + "-" + c.mode }

// startCommitter returns when the consumer has its partitions.
func (n *clientNode) startCommitter(c committer) *harness.Process {
	args := []string{n.Address, c.String(), c.protocol, c.mode}
	cmd := python("testdata/commit.py", args...)
	if c.library == "java" {
		cmd = harness.Java(harness.KafkaClassPath(), "testdata/Commit.java", args...)
	}
	p := startProgram(n.t, cmd)
	harness.Must(n.t, p.WaitForOutput("assigned\n"))
	return p
}

// checkKeepsUp feeds a client until loadSeconds have passed. await returns when it has dealt with all records.
func (n *clientNode) checkKeepsUp(await func()) {
	n.feed(clientPartitions, 0)
	await()
	n.feed(feedRate*loadSeconds, time.Second/feedRate)
	end := time.Now()
	await()
	checkKeptUp(n.t, time.Since(end))
}

func TestConsumersThatCommitKeepUp(t *testing.T) {
	for _, c := range []committer{
		{"java", "classic", "async"}, {"java", "consumer", "async"}, {"java", "classic", "poll"},
		{"librdkafka", "classic", "async"}, {"librdkafka", "consumer", "async"}, {"librdkafka", "classic", "poll"},
	} {
		atEachFlush(t, c.String(), func(n *clientNode) {
			p := n.startCommitter(c)
			n.checkKeepsUp(func() { n.awaitCommits(c.String()) })
			n.checkConsumer(p)
		})
	}
}

// These consumers wait for the disk after each record, so only the number of flushes is up to the broker.
// The markers of a transaction take one or two more, for which the producer does not wait.
func TestFlushesOfACommit(t *testing.T) {
	const records = 100
	for c, want := range map[committer]int64{
		{"java", "classic", "record"}:            1,
		{"librdkafka", "classic", "record"}:      1,
		{"java", "classic", "transaction"}:       3 + 2,
		{"librdkafka", "classic", "transaction"}: 4 + 2, // protocol V1
	} {
		atEachFlush(t, c.String(), func(n *clientNode) {
			p := n.startCommitter(c)
			n.feed(2*clientPartitions, 0)
			n.awaitCommits(c.String())
			before, start := n.flushes(), time.Now()
			n.feed(records, 0)
			n.awaitCommits(c.String())
			got := n.flushes() - before
			n.t.Logf("%.2f flushes and %v for each record", float64(got)/records, time.Since(start)/records)
			if others := int64(records / 5); got > want*records+others {
				n.t.Errorf("got %d flushes for %d records, want at most %d for each", got, records, want)
			}
			n.checkConsumer(p)
		})
	}
}

func TestShareGroupsKeepUp(t *testing.T) {
	for library, command := range map[string]func(address string) *exec.Cmd{
		"java": func(address string) *exec.Cmd {
			return harness.Java(harness.KafkaClassPath(), "testdata/Commit.java", address, "g", "share")
		},
		"librdkafka": func(address string) *exec.Cmd { return python("../testdata/groups/share_member.py", address, "accept") },
	} {
		atEachFlush(t, library, func(n *clientNode) {
			harness.SetGroupConfigs(n.t, n.client, "g", "share.auto.offset.reset=earliest")
			p := startProgram(n.t, command(n.Address))
			n.checkKeepsUp(func() {
				harness.Must(n.t, p.WaitUntil(func() bool { return n.acknowledged("g") == n.fed }))
			})
			n.checkConsumer(p)
		})
	}
}

// acknowledged returns how many records of the topic "input" a share group is done with.
func (n *clientNode) acknowledged(group string) (sum int) {
	groups, err := kadm.NewClient(n.client).DescribeShareGroupOffsets(n.t.Context(), group)
	harness.Must(n.t, err)
	for _, p := range groups[group].Offsets["input"] {
		sum += int(max(p.StartOffset, 0))
	}
	return sum
}

func TestExactlyOnceStreamsKeepsUp(t *testing.T) {
	atEachFlush(t, "count", func(n *clientNode) {
		t, next := n.t, n.watch("counts")
		classPath := harness.Cache("kafka-streams-"+harness.KafkaVersion, "*")
		startProgram(t, harness.Java(classPath, "../testdata/groups/CountValues.java", n.Address, t.TempDir(), harness.FreeAddress()))
		// Each record is a request of the feed, and two transactions: before and after the repartition topic.
		countOneByOne := func(records int) {
			for range records {
				n.feed(1, 0)
				next(1)
			}
		}
		countOneByOne(2 * clientPartitions)

		const records, maxFlushes = 10, 6
		before := n.flushes()
		countOneByOne(records)
		got := float64(n.flushes()-before-records) / (2 * records)
		t.Logf("%.2f flushes for each transaction", got)
		if got > maxFlushes {
			t.Errorf("got %.2f flushes for each transaction, want at most %d", got, maxFlushes)
		}

		n.feed(feedRate*loadSeconds, time.Second/feedRate)
		counts := next(feedRate * loadSeconds)
		checkArrivals(t, counts)
		for _, count := range counts {
			if !strings.HasSuffix(count.text, "=1") {
				t.Fatalf("got %s, want each value counted once", count.text)
			}
		}
	})
}

// The stall is longer than each library's session timeout, which is 45 s at most. kafka-go is left out:
// it joins again by itself once a commit has taken 5 s.
func TestMembersStayThroughAStall(t *testing.T) {
	soak.Only(t)
	const stall = 55 * time.Second
	n := startClientNode(t, harness.Binary(t), slowFlush)
	var groups []string
	for _, library := range []string{"java", "librdkafka", "franz-go", "sarama"} {
		numbered.Start(t, numbered.Options{Library: library, Servers: []string{n.Address}, Topic: "input"})
		groups = append(groups, library+"-input")
	}
	for _, c := range []committer{{"java", "classic", "async"}, {"java", "consumer", "poll"}, {"librdkafka", "consumer", "async"}} {
		n.startCommitter(c)
		groups = append(groups, c.String())
	}
	consume := func(pause time.Duration) {
		n.feed(100, pause)
		for _, group := range groups {
			n.awaitCommits(group)
		}
	}
	consume(0)
	before := n.members()
	n.feed(100, 0)
	n.stall(stall, func() {})
	consume(100 * time.Millisecond) // outlasts the retries of earlier commits
	if diff := cmp.Diff(before, n.members()); diff != "" || len(before) != len(groups) {
		t.Errorf("got %d members before the stall, want %d, and no change (-before +after):\n%s", len(before), len(groups), diff)
	}
}

// members returns the member IDs by group.
func (n *clientNode) members() map[string]string {
	admin, members := kadm.NewClient(n.client), map[string]string{}
	classic, err := admin.DescribeGroups(n.t.Context())
	harness.Must(n.t, err)
	for name, g := range classic {
		for _, m := range g.Members {
			members[name] += fmt.Sprint(m.MemberID, " ")
		}
	}
	consumer, err := admin.DescribeConsumerGroups(n.t.Context())
	harness.Must(n.t, err)
	for name, g := range consumer {
		for _, m := range g.Members {
			members[name] += fmt.Sprint(m.MemberID, " at epoch ", m.MemberEpoch, " ")
		}
	}
	return members
}
