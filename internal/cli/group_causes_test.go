package cli

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
)

// joinAt gives a group an offset, and a member that never commits.
func (b sharedBroker) joinAt(group, topic, offset string) *client.Cluster {
	b.must("group reset " + group + " --topic " + topic + " --to " + offset + " --yes")
	return b.connect(kgo.ClientID(group+"-1"), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
}

func TestDescribeNamesTheOpenTransactionThatHoldsAGroup(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace")
	shop.must("topic create t --partitions 1")
	shop.produceAged("t", 0, 0, 0, 0)
	begin := func(id string) *client.Cluster {
		c := shop.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
		b.check(c.BeginTransaction())
		b.check(c.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr())
		return c
	}
	first := begin("first")
	second := begin("second")
	shop.joinAt("slow", "t", "0")
	shop.joinAt("waiting", "t", "3")
	awaitText(t, func() string { return shop.must("group describe") }, "slow: .* 1 member", "!note.*slow",
		`group waiting waits for the open transaction "first" at offset 3 of t-0$`)
	b.want("group describe shop.waiting", `transaction "shop.first" at offset 3 of shop.t-0`)

	viewer := b.addUser("viewer")
	b.must("acl add --user viewer --operation describe --topic shop.t --group shop.waiting")
	viewer.want("group describe shop.waiting", "waits for an open transaction at offset 3")

	b.check(first.EndTransaction(t.Context(), kgo.TryCommit))
	describe := func() string { return shop.must("group describe waiting") }
	awaitText(t, describe, `"second" at offset 4`)
	b.check(second.EndTransaction(t.Context(), kgo.TryAbort))
	awaitText(t, describe, "!note")
}

func TestDescribeNamesAThrottledMember(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	shop := b.createTenant("shop", "--namespace --fetch 1KiB")
	shop.must("topic create t --partitions 1")
	producer := shop.connect(kgo.ProducerBatchCompression(kgo.NoCompression()))
	b.check(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 200<<10)}).FirstErr())
	shop.joinAt("billing", "t", "0")
	bank := b.createTenant("bank", "--namespace")
	bank.fallBehind("t", client.Group{Name: "billing"})
	bank.joinAt("billing", "t", "0")

	const note = ` reads as "billing-\*", which for user shop is throttled .* by the tenant's fetch limit of 1 KiB/s`
	awaitText(t, func() string { return shop.must("group describe") }, "group billing"+note)
	awaitText(t, func() string { return b.must("group describe") }, "group shop.billing"+note,
		"bank.billing .* 1 member", "!note.*bank")

	viewer := b.addUser("viewer")
	b.must("acl add --user viewer --operation describe --topic shop.t --group shop.billing")
	viewer.wantWithout("group describe shop.billing", "note")
}
