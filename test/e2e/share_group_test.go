//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// runShareBroker returns a broker whose share group "g" reads committed records from
// the earliest offset.
func runShareBroker(t *testing.T) *groupBroker {
	b := runGroupBroker(t)
	harness.SetGroupConfigs(t, b.client, "g", "share.auto.offset.reset=earliest", "share.isolation.level=read_committed")
	return b
}

func (b *groupBroker) startShareLibrdkafka(mode string) *harness.Process {
	return b.startProcess(harness.Command(harness.Cache("venv", "bin", "python"), "testdata/groups/share_member.py", b.Address, mode))
}

// wantEachReading produces until every reader has received a new record.
func (b *groupBroker) wantEachReading(readers []func() string, prefix string) {
	b.t.Helper()
	for _, output := range readers {
		b.must(b.WaitUntil(func() bool {
			b.produce(prefix)
			return strings.Contains(output(), prefix)
		}))
	}
}

// Java, librdkafka and franz-go share one group while a member and the broker are killed.
func TestShareGroup(t *testing.T) {
	t.Parallel()
	b := runShareBroker(t)
	held := b.produce("held")
	victim := b.startShareLibrdkafka("hang")
	b.must(victim.WaitForOutput("holding records"))
	b.startProcess(b.tool("consumer.ConsoleShareConsumer --topic input --group g"))
	b.startShareLibrdkafka("accept")
	b.readInBackground(b.connect(kgo.ShareGroup("g"), kgo.ConsumeTopics("input")))
	survivors := b.readers[1:]
	b.wantEachReading(survivors, "joined")
	victim.Kill()
	b.wantWorking("share", 3)
	for _, value := range held {
		b.must(b.WaitUntil(func() bool { return b.wasRead(value) }))
	}

	deliveries := func() (n int) {
		for _, output := range survivors {
			n += strings.Count(output(), "held-")
		}
		return n
	}
	before, inFlight := deliveries(), b.produce("in-flight")
	b.KillAndRestart(t)
	b.wantEachReading(survivors, "restarted")
	b.wantWorking("share", 3)
	for _, value := range inFlight {
		b.must(b.WaitUntil(func() bool { return b.wasRead(value) }))
	}
	if got := deliveries(); got != before {
		t.Errorf("%d acknowledged records were delivered again", got-before)
	}
	b.wantToolOutput("consumer.group.ShareGroupCommand --describe --group g --members --verbose", `input:\d`)
}

func TestShareGroupTools(t *testing.T) {
	t.Parallel()
	const tool = "consumer.group.ShareGroupCommand --group g "
	b := runShareBroker(t)
	for range 4 { // the member picks the acknowledgement type by offset
		b.produce("first")
	}
	member := b.startProcess(b.tool("VerifiableShareConsumer --topic input --group-id g --acknowledgement-mode sync --ack-pattern accept,renew,release,reject"))
	b.must(member.WaitForOutput("offsets_acknowledged"))
	b.wantLag("g", 0)
	_ = member.Stop() // the JVM reports SIGTERM in its exit status
	for _, ackType := range []string{"ACCEPT", "RENEW", "RELEASE", "REJECT"} {
		if !regexp.MustCompile(`"success":true.*` + ackType).MatchString(member.Output()) {
			t.Errorf("no %s succeeded", ackType)
		}
	}
	b.must(b.WaitUntil(func() bool { return b.members("g") == 0 }))
	b.produce("second")
	b.wantToolOutput("GroupsCommand --list", `g +Share +share`)
	b.wantToolOutput(tool+"--describe", `g +input +11 +4 +1\b`)
	b.wantToolOutput(tool+"--reset-offsets --topic input --to-earliest --execute", `g +input +11 +0\b`)
	b.KillAndRestart(t)
	b.wantLag("g", 5*inputPartitions)
	b.wantToolOutput(tool+"--delete-offsets --topic input", `input +Successful`)
	b.wantToolOutput(tool+"--delete", `was successful`)
}

// A throttled member gets every committed record at its first attempt, and no other.
func TestShareGroupUnderQuota(t *testing.T) {
	t.Parallel()
	b := runShareBroker(t)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	producer := b.connect(kgo.TransactionalID("p"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	for i := range 40 {
		commit := i%2 == 0
		b.must(producer.BeginTransaction())
		b.must(producer.ProduceSync(ctx, &kgo.Record{Topic: "input", Key: fmt.Append(nil, commit), Value: make([]byte, 10_000)}).FirstErr())
		b.must(producer.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	}
	quota := kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: new("ANONYMOUS")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "consumer_byte_rate", Value: 50_000}}}}}
	resp, err := quota.RequestWith(ctx, b.client)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Entries[0].ErrorCode))

	member := b.connect(kgo.ShareGroup("g"), kgo.ConsumeTopics("input"))
	for received := 0; received < 20; {
		fetches := member.PollFetches(ctx)
		b.must(fetches.Err())
		for r := range fetches.RecordsAll() {
			if received++; string(r.Key) != "true" || r.DeliveryCount() != 1 {
				t.Errorf("offset %d: committed is %s and the delivery count is %d", r.Offset, r.Key, r.DeliveryCount())
			}
			r.Ack(kgo.AckAccept)
		}
	}
	b.readInBackground(member)
	b.wantLag("g", 0)
}
