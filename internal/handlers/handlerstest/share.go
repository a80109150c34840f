package handlerstest

import (
	"fmt"
	"strings"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/quota/policy"
)

// ShareFixture has the topic "t" and the share group "g", which starts at the earliest
// offset.
type ShareFixture struct {
	*Fixture
	ID kafka.TopicID
}

// Configure replaces the configs of the group. Unless name says otherwise, it reads from the
// earliest offset.
func (r *ShareFixture) Configure(name, value string) {
	configs := map[string]string{"share.auto.offset.reset": "earliest"}
	configs[name] = value
	r.Commit(metadata.GroupConfigsSet{Group: "g", Configs: configs})
}

// Produce appends one batch per argument, with one record per letter.
func (r *ShareFixture) Produce(batches ...string) {
	for _, b := range batches {
		r.Connect(PlainListener).Produce(13, "", r.ID, Batch(strings.Split(b, "")...))
	}
}

// ShareMember is a member of the group "g" with its own connection.
type ShareMember struct {
	*Peer
	Req message.ShareFetchRequest
}

// Join adds a member to the group, which fetches partition 0 of the topic.
func (r *ShareFixture) Join(id string) *ShareMember {
	m := &ShareMember{Peer: r.Connect(PlainListener), Req: message.ShareFetchRequest{
		GroupID: new("g"), MemberID: &id, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500}}
	m.Add(r.ID, 0)
	if code := m.Rejoin(); code != kafka.NoError {
		r.T.Fatalf("join: %s", code)
	}
	return m
}

// Rejoin sends the heartbeat that joins the group.
func (m *ShareMember) Rejoin() kafka.Code {
	var resp message.ShareGroupHeartbeatResponse
	m.Get(kafka.KeyShareGroupHeartbeat, 1, &message.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: *m.Req.MemberID, SubscribedTopicNames: []string{"t"}}, &resp)
	return resp.ErrorCode
}

// Add adds a partition to the member's fetches.
func (m *ShareMember) Add(id kafka.TopicID, index int32) {
	m.Req.Topics = append(m.Req.Topics, message.ShareTopic{TopicID: id, Partitions: []message.SharePartition{{PartitionIndex: index}}})
}

// Ack adds an acknowledgement for the first partition to the next fetch.
func (m *ShareMember) Ack(first, last int64, types ...int8) *ShareMember {
	p := &m.Req.Topics[0].Partitions[0]
	p.AcknowledgementBatches = append(p.AcknowledgementBatches, message.AcknowledgementBatch{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types})
	return m
}

// Fetch sends the next ShareFetch, with the pending acknowledgements.
func (m *ShareMember) Fetch() (resp message.ShareFetchResponse) {
	m.T.Helper()
	m.Get(kafka.KeyShareFetch, 2, &m.Req, &resp)
	m.Req.Topics[0].Partitions[0].AcknowledgementBatches = nil
	if resp.ErrorCode == kafka.NoError {
		m.Req.ShareSessionEpoch++
	}
	return resp
}

// Expect fetches and compares the errors and ranges of the response. "0-2x1" is the
// first delivery of offsets 0 to 2.
func (m *ShareMember) Expect(want string) message.ShareFetchResponse {
	m.T.Helper()
	resp := m.Fetch()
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
		m.T.Errorf("member %s: got %q, want %q", *m.Req.MemberID, got, want)
	}
	return resp
}

// ExpectAfter is expect for a long poll, which must take delay.
func (m *ShareMember) ExpectAfter(delay time.Duration, want string) {
	m.T.Helper()
	start := time.Now()
	m.Req.MaxWaitMs = 100_000
	m.Expect(want)
	m.Req.MaxWaitMs = 0
	if got := time.Since(start); got != delay {
		m.T.Errorf("the fetch took %v, want %v", got, delay)
	}
}

// ExpectProgress checks the start offset and the lag of the group.
func (r *ShareFixture) ExpectProgress(start, lag int64) {
	r.T.Helper()
	var resp message.DescribeShareGroupOffsetsResponse
	r.Connect(PlainListener).Get(kafka.KeyDescribeShareGroupOffsets, 1, &message.DescribeShareGroupOffsetsRequest{Groups: []message.DescribeShareGroupOffsetsGroup{
		{GroupID: "g", Topics: []message.DescribeShareGroupOffsetsTopic{{TopicName: "t", Partitions: []int32{0}}}}}}, &resp)
	if p := resp.Groups[0].Topics[0].Partitions[0]; p.StartOffset != start || p.Lag != lag {
		r.T.Errorf("got start offset %d and lag %d, want %d and %d", p.StartOffset, p.Lag, start, lag)
	}
}

// Renew renews the locks of a range of offsets, and checks the response like Expect.
func (m *ShareMember) Renew(first, last int64, want string) {
	m.T.Helper()
	m.Req.IsRenewAck, m.Req.MaxBytes, m.Req.MaxRecords = true, 0, 0
	m.Ack(first, last, share.Renew).Expect(want)
}

// ShareFixtureOf makes a share fixture of a fixture that has topic "t".
func ShareFixtureOf(r *Fixture, offsetReset string) *ShareFixture {
	topic, _ := r.Metadata.Image().Topic("t")
	s := &ShareFixture{Fixture: r, ID: topic.ID}
	s.Configure("share.auto.offset.reset", offsetReset)
	return s
}

// ProduceSparse appends a batch as a copy that keeps offsets does. It has a gap of each size, with a
// run of records between two gaps.
func (r *ShareFixture) ProduceSparse(c record.Codec, base int64, run int, gaps ...int32) {
	builder := record.NewBuilder(c).Skip(gaps[0])
	for _, gap := range gaps[1:] {
		for range run {
			builder.Add(1, nil, make([]byte, 5000))
		}
		builder.Skip(gap)
	}
	b := builder.Batch()
	b.Stamp(base, -1)
	req := ProduceTo("t", kafka.TopicID{}, 0, -1, b)
	req.TopicData[0].PartitionData[0].KeepOffsets = true
	var resp message.ProduceResponse
	r.Connect(PlainListener).Get(kafka.KeyProduce, 9, req, &resp)
	if code := resp.Responses[0].PartitionResponses[0].ErrorCode; code != kafka.NoError {
		r.T.Fatalf("produce: %s", code)
	}
}

// UsePolicy applies a quota policy, given without its version line.
func (r *ShareFixture) UsePolicy(text string) {
	p, err := policy.Parse("policy", []byte("version: 1\n"+text), nil)
	if err != nil {
		r.T.Fatal(err)
	}
	r.Quotas.SetPolicy(p)
}
