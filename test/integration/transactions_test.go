package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

func (p *rawClient) setTransactionVersion(level int16, upgradeType int8, validateOnly bool) kafka.Code {
	return call[message.UpdateFeaturesResponse](p, 2, &message.UpdateFeaturesRequest{ValidateOnly: validateOnly,
		FeatureUpdates: []message.UpdateFeaturesFeature{{Feature: "transaction.version", MaxVersionLevel: level, UpgradeType: upgradeType}}}).ErrorCode
}

// franz-go copies a topic exactly once, although it aborts every other attempt.
func TestConsumeTransformProduce(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		b := brokertest.Start(t, noRebalanceDelay)
		c := startTxnClient(dial(t, b.Plain), txnV2, "in", "out")
		for _, value := range []string{"a", "x", "b", "c"} {
			c.write(value, "in")
			c.must(c.end(value != "x"))
		}
		if v == txnV1 {
			c.must(c.setTransactionVersion(1, 2, false))
		}
		s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(b.Plain), kgo.TransactionalID("tx"), kgo.ConsumerGroup("tx"), kgo.ConsumeTopics("in"),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(50*ms), kgo.MetadataMinAge(50*ms))
		noErrors(t, err)
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
		defer cancel()
		for attempt, copied := 0, 0; copied < 3; attempt++ {
			fetches := s.PollRecords(ctx, 1)
			noErrors(t, fetches.Err(), s.Begin())
			for _, r := range fetches.Records() {
				noErrors(t, s.ProduceSync(ctx, &kgo.Record{Topic: "out", Value: r.Value}).FirstErr())
			}
			committed, err := s.End(ctx, attempt%2 == 1)
			if noErrors(t, err); committed {
				copied += fetches.NumRecords()
			}
		}
		c.wantCommitted(t, "out", "abc")
		if got := c.stableOffset("in").CommittedOffset; got != 7 {
			t.Errorf("got committed offset %d, want 7", got)
		}
		if added := scrape(t, b).sum("kaasd_requests_total", "api", "AddPartitionsToTxn"); (added > 0) != (v == txnV1) {
			t.Errorf("the client used the other protocol: %v AddPartitionsToTxn requests", added)
		}
	})
}

func TestNewProducerFencesItsPredecessor(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		zombie := startTxnClient(dial(t, brokertest.Start(t).Plain), v, "t")
		zombie.write("x", "t")
		zombie.writeOffset("t", 1)
		c := startTxnClient(zombie.rawClient, v)
		c.must(c.stableOffset("t").ErrorCode)
		c.want(zombie.init(), kafka.ProducerFenced)
		c.write("a", "t")
		c.want(zombie.produceValue("t", "x"), kafka.InvalidProducerEpoch)
		c.want(zombie.end(false), kafka.ProducerFenced)
		c.must(c.end(true))
		c.wantCommitted(t, "t", "a")
	})
}

func TestOpenTransactionHoldsReadersAcrossRestarts(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		dir := withTempDataDir(t)
		b := brokertest.Start(t, dir)
		c := startTxnClient(dial(t, b.Plain), v, "t")
		restart := func() {
			b.Stop()
			b = brokertest.Start(t, dir)
			c.rawClient = dial(t, b.Plain)
		}
		c.write("a", "t")
		c.must(c.end(true))
		c.write("b", "t")
		c.writeOffset("t", 1)
		restart()
		c.wantLatestOffsets(3, 2)
		c.wantCommitted(t, "t", "a...")
		c.want(c.stableOffset("t").ErrorCode, kafka.UnstableOffsetCommit)
		eventually(t, "the stall is reported", func() bool { return scrape(t, b).sum("kaasd_last_stable_offset_stall_seconds") > 0 })

		reader, req := dial(t, b.Plain), fetchRequest("t", 2)
		req.IsolationLevel, req.MaxWaitMs = 1, 600_000
		reader.send(12, req)
		c.write("c", "t")
		c.must(c.end(true))
		var resp message.FetchResponse
		if reader.read(&resp); len(batches(t, resp.Responses[0].Partitions[0].Records.Bytes)) != 3 {
			t.Errorf("the waiting fetch got %+v, want two batches and a marker", resp)
		}
		if stall := scrape(t, b).sum("kaasd_last_stable_offset_stall_seconds"); stall != 0 {
			t.Errorf("got a stall of %v s after the commit", stall)
		}
		restart()
		c.wantLatestOffsets(5, 5)
		c.wantCommitted(t, "t", "abc")
	})
}

// wantLatestOffsets checks ListOffsets on topic t for each isolation level.
func (p *rawClient) wantLatestOffsets(byIsolation ...int64) {
	p.t.Helper()
	for version := int16(2); version <= 11; version++ {
		for isolation, want := range byIsolation {
			resp := call[message.ListOffsetsResponse](p, version, &message.ListOffsetsRequest{ReplicaID: -1, IsolationLevel: int8(isolation),
				Topics: []message.ListOffsetsTopic{{Name: "t", Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}})
			if got := resp.Topics[0].Partitions[0].Offset; got != want {
				p.t.Errorf("version %d, isolation %d: got offset %d, want %d", version, isolation, got, want)
			}
		}
	}
}

func TestTopicRecreatedDuringTransaction(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		c := startTxnClient(dial(t, brokertest.Start(t).Plain), v, "t", "u")
		c.write("a", "t", "u")
		c.deleteTopic("t")
		c.newTopic("t")
		c.must(c.end(true))
		c.wantCommitted(t, "u", "a")
		c.wantLatestOffsets(0, 0)
		c.write("b", "u")
	})
}

// The new topic must not hold only the end of a committed transaction.
func TestTransactionCannotContinueInRecreatedTopic(t *testing.T) {
	t.Parallel()
	inBothTxnProtocols(t, func(t *testing.T, v txnVersions) {
		c := startTxnClient(dial(t, brokertest.Start(t).Plain), v, "t")
		c.write("a", "t")
		c.deleteTopic("t")
		c.newTopic("t")
		want := map[txnVersions]kafka.Code{txnV1: kafka.TransactionAbortable, txnV2: kafka.OutOfOrderSequenceNumber}
		c.want(c.produceValue("t", "b"), want[v])
		c.must(c.end(false))
		c.write("A", "t")
		c.write("B", "t")
		c.must(c.end(true))
		c.wantCommitted(t, "t", "AB")
	})
}

// KAFKA-17754: a V1 EndTxn waits behind a mute while its client gives up.
func TestAbandonedEndTxnIsDropped(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	c := startTxnClient(dial(t, b.Plain), txnV1, "t", "u")
	c.write("a", "t")
	c.alter("ANONYMOUS", set(kafka.ProducerByteRate, 1000))
	muted := dial(t, b.Plain)
	muted.mustProduce("u", batch(500_000))
	muted.send(c.endVersion, c.endRequest(true))
	noErrors(t, muted.Close())
	c.alter("ANONYMOUS", unset(kafka.ProducerByteRate))
	awaitSingleConnection(t, b)
	c.wantCommitted(t, "t", "...")
}

func TestThrottledTransactionTimesOut(t *testing.T) {
	t.Parallel()
	core, lines := observer.New(zap.WarnLevel)
	b := brokertest.StartLogged(t, zap.New(core), quickTxnTimeouts)
	admin, c := dial(t, b.Plain), startTxnClient(dial(t, b.Plain), txnV2, "t")
	admin.alter("ANONYMOUS", set(kafka.ProducerByteRate, 1000))
	c.timeoutMs = 3000
	c.must(c.init())
	c.write(strings.Repeat("x", 100_000), "t")
	eventually(t, "the timeout is logged", func() bool { return lines.FilterMessageSnippet("throttled transaction").Len() == 1 })
	fields := lines.FilterMessageSnippet("throttled transaction").All()[0].ContextMap()
	if fields["entity"] != "user ANONYMOUS" || fields["muted"].(time.Duration) <= 0 {
		t.Errorf("got log fields %v, want the quota entity and the time muted", fields)
	}
	if got := scrape(t, b).sum("kaasd_transaction_throttled_timeouts_total"); got != 1 {
		t.Errorf("got %v throttled timeouts, want 1", got)
	}
	admin.wantCommitted(t, "t", "")
}

func TestCommitDoesNotWaitForByteDebt(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	c := startTxnClient(dial(t, b.Plain), txnV2, "t")
	c.alter("ANONYMOUS", set(kafka.ProducerByteRate, 1000))
	c.write(strings.Repeat("a", 500_000), "t")
	before := charged(t, b, "produce")
	c.rawClient = dial(t, b.Plain)
	c.writeOffset("t", 1)
	resp := call[message.EndTxnResponse](c.rawClient, c.endVersion, c.endRequest(true))
	if after := charged(t, b, "produce"); resp.ErrorCode != kafka.NoError || resp.ThrottleTimeMs != 0 || after != before {
		t.Errorf("got %+v and %v more bytes charged, want a free commit", resp, after-before)
	}
}

func TestOperatorAbortsTransaction(t *testing.T) {
	t.Parallel()
	c := startTxnClient(dial(t, brokertest.Start(t).Plain), txnV2, "t")
	c.must(c.init())
	c.write("x", "t")
	mark := func(m message.WritableTxnMarker) kafka.Code {
		m.ProducerID, m.Topics = c.producer.ID, []message.WritableTxnMarkerTopic{{Name: "t", PartitionIndexes: []int32{0}}}
		resp := call[message.WriteTxnMarkersResponse](c.rawClient, 1, &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{m}})
		return resp.Markers[0].Topics[0].Partitions[0].ErrorCode
	}
	c.want(mark(message.WritableTxnMarker{ProducerEpoch: 0}), kafka.InvalidProducerEpoch)
	c.want(mark(message.WritableTxnMarker{ProducerEpoch: 1, Committed: true}), kafka.InvalidRequest)
	c.want(mark(message.WritableTxnMarker{ProducerEpoch: 1, CoordinatorEpoch: 1<<31 - 1}), kafka.TransactionCoordinatorFenced)
	c.wantCommitted(t, "t", "...")
	c.must(mark(message.WritableTxnMarker{ProducerEpoch: 1}))
	c.wantCommitted(t, "t", "")
}

func TestListTransactionsFilters(t *testing.T) {
	t.Parallel()
	c := startTxnClient(dial(t, brokertest.Start(t).Plain), txnV2, "t")
	c.write("a", "t")
	c.must(newTxnClient(c.rawClient, txnV2, "tx2").init())
	type request = message.ListTransactionsRequest
	for _, tc := range []struct {
		req  request
		want string // error code, unknown states, IDs
	}{
		{request{DurationFilterMillis: -1}, "0 [] tx tx2"},
		{request{DurationFilterMillis: -1, StateFilters: []string{"Ongoing", "Dead", "Nope"}}, "0 [Nope] tx"},
		{request{DurationFilterMillis: -1, ProducerIDFilters: []int64{99, c.producer.ID}}, "0 [] tx"},
		{request{DurationFilterMillis: -1, TransactionalIDPattern: new("t|t.")}, "0 [] tx"},
		{request{DurationFilterMillis: 3_600_000, StateFilters: []string{"Ongoing"}}, "0 []"},
		{request{TransactionalIDPattern: new("(")}, "128 []"},
	} {
		resp := call[message.ListTransactionsResponse](c.rawClient, 2, &tc.req)
		got := fmt.Sprintf("%d %v", resp.ErrorCode, resp.UnknownStateFilters)
		for _, s := range resp.TransactionStates {
			got += " " + s.TransactionalID
		}
		if got != tc.want {
			t.Errorf("%+v: got %q, want %q", tc.req, got, tc.want)
		}
	}
}

func TestFeatureLevelIsStoredWithAHigherEpoch(t *testing.T) {
	t.Parallel()
	dir := withTempDataDir(t)
	b := brokertest.Start(t, dir)
	c := newTxnClient(dial(t, b.Plain), txnV2, "tx")
	epoch := *c.flexibleVersions().FinalizedFeaturesEpoch
	c.want(c.setTransactionVersion(3, 1, false), kafka.InvalidUpdateVersion)
	c.want(c.setTransactionVersion(1, 1, false), kafka.InvalidUpdateVersion)
	c.must(c.setTransactionVersion(0, 2, true))
	c.must(c.setTransactionVersion(1, 2, false))
	b.Stop()
	got := dial(t, brokertest.Start(t, dir).Plain).flexibleVersions()
	if *got.FinalizedFeaturesEpoch != epoch+1 || !strings.Contains(fmt.Sprint(got.FinalizedFeatures), "{transaction.version 1 1}") {
		t.Errorf("got %v at epoch %d, want level 1 at epoch %d", got.FinalizedFeatures, *got.FinalizedFeaturesEpoch, epoch+1)
	}
}
