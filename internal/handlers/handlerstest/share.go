package handlers

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// shareFixture has the topic "t" and the share group "g", which starts at the earliest
// offset.
type shareFixture struct {
	*fixture
	id kafka.TopicID
}

// runShare runs a test in virtual time, with the coordinator's timers.
func runShare(t *testing.T, test func(*testing.T, *shareFixture), opts ...func(*setup)) {
	synctest.Test(t, func(t *testing.T) {
		r := &shareFixture{fixture: newFixture(t, opts...)}
		r.id = r.topic("t", 1).ID
		r.configure("share.auto.offset.reset", "earliest")
		go func() { _ = r.groups.Run(t.Context()) }()
		test(t, r)
	})
}

func (r *shareFixture) configure(name, value string) {
	configs := map[string]string{"share.auto.offset.reset": "earliest"}
	configs[name] = value
	r.commit(metadata.GroupConfigsSet{Group: "g", Configs: configs})
}

// produce appends one batch per argument, with one record per letter.
func (r *shareFixture) produce(batches ...string) {
	for _, b := range batches {
		r.connect(plainListener).produce(13, "", r.id, batch(strings.Split(b, "")...))
	}
}

// shareMember is a member of the group "g" with its own connection.
type shareMember struct {
	*peer
	req message.ShareFetchRequest
}

func (r *shareFixture) join(id string) *shareMember {
	m := &shareMember{peer: r.connect(plainListener), req: message.ShareFetchRequest{
		GroupID: new("g"), MemberID: &id, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500}}
	m.add(r.id, 0)
	if code := m.rejoin(); code != kafka.NoError {
		r.t.Fatalf("join: %s", code)
	}
	return m
}

func (m *shareMember) rejoin() kafka.Code {
	var resp message.ShareGroupHeartbeatResponse
	m.get(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: *m.req.MemberID, SubscribedTopicNames: []string{"t"}}, &resp)
	return resp.ErrorCode
}

func (m *shareMember) add(id kafka.TopicID, index int32) {
	m.req.Topics = append(m.req.Topics, message.ShareTopic{TopicID: id, Partitions: []message.SharePartition{{PartitionIndex: index}}})
}

// ack adds an acknowledgement for the first partition to the next fetch.
func (m *shareMember) ack(first, last int64, types ...int8) *shareMember {
	p := &m.req.Topics[0].Partitions[0]
	p.AcknowledgementBatches = append(p.AcknowledgementBatches, message.AcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types})
	return m
}

func (m *shareMember) fetch() (resp message.ShareFetchResponse) {
	m.t.Helper()
	m.get(kafka.KeyShareFetch, 2, &m.req, &resp)
	m.req.Topics[0].Partitions[0].AcknowledgementBatches = nil
	if resp.ErrorCode == kafka.NoError {
		m.req.ShareSessionEpoch++
	}
	return resp
}

// expect fetches and compares the errors and ranges of the response. "0-2x1" is the
// first delivery of offsets 0 to 2.
func (m *shareMember) expect(want string) message.ShareFetchResponse {
	m.t.Helper()
	resp := m.fetch()
	got := fmt.Sprintln(resp.ErrorCode)
	for _, t := range resp.Responses {
		for _, p := range t.Partitions {
			got += fmt.Sprintln(p.AcknowledgeErrorCode, p.ErrorCode)
			for _, a := range p.AcquiredRecords {
				got += fmt.Sprintf("%d-%dx%d ", a.FirstOffset, a.LastOffset, a.DeliveryCount)
			}
		}
	}
	if got = strings.Join(strings.Fields(strings.ReplaceAll(got, "NONE", "")), " "); got != want {
		m.t.Errorf("member %s: got %q, want %q", *m.req.MemberID, got, want)
	}
	return resp
}

// expectAfter is expect for a long poll, which must take delay.
func (m *shareMember) expectAfter(delay time.Duration, want string) {
	m.t.Helper()
	start := time.Now()
	m.req.MaxWaitMs = 100_000
	m.expect(want)
	m.req.MaxWaitMs = 0
	if got := time.Since(start); got != delay {
		m.t.Errorf("the fetch took %v, want %v", got, delay)
	}
}

func (r *shareFixture) expectProgress(start, lag int64) {
	r.t.Helper()
	var resp message.DescribeShareGroupOffsetsResponse
	r.connect(plainListener).get(kafka.KeyDescribeShareGroupOffsets, 1, &message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{
		{GroupID: "g", Topics: []message.DescribeShareGroupOffsetsTopic{{TopicName: "t", Partitions: []int32{0}}}}}}, &resp)
	if p := resp.Groups[0].Topics[0].Partitions[0]; p.StartOffset != start || p.Lag != lag {
		r.t.Errorf("got start offset %d and lag %d, want %d and %d", p.StartOffset, p.Lag, start, lag)
	}
}

func (m *shareMember) renew(first, last int64, want string) {
	m.t.Helper()
	m.req.IsRenewAck, m.req.MaxBytes, m.req.MaxRecords = true, 0, 0
	m.ack(first, last, share.Renew).expect(want)
}
