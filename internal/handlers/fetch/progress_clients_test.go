package fetch_test

import (
	"fmt"
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// delivered is the bytes of records per partition of a response.
type delivered map[share.Key]int

// fetchStyles are the ways in which clients list their partitions.
var fetchStyles = []string{
	"fixed",
	"rotating",    // by one place for each request, as librdkafka does
	"session",     // as Java and franz-go do
	"alternating", // two readers on one connection
	"share",
}

// fetcher returns a function that sends the next fetch of a consumer. It also returns the size of
// the response, or 0 if that is not charged. The consumer's backlog never ends.
func fetcher(r *Fixture, p *Peer, style string, logs []ProgressLog) func() (delivered, int) {
	if style == "share" {
		return shareFetcher(r, p, logs)
	}
	var session, sent int32
	return func() (delivered, int) {
		listed := logs
		switch at := int(sent) % len(logs); {
		case style == "rotating":
			listed = slices.Concat(logs[at:], logs[:at])
		case session != 0:
			listed = nil
		case style == "alternating":
			listed = logs[at%2*len(logs)/2:][:len(logs)/2]
		}
		req := fetchOfLogs(listed)
		if style == "session" {
			if session == 0 {
				sent = 0
			}
			req.SessionID, req.SessionEpoch = session, sent
		}
		reply := p.Send(kafka.KeyFetch, 13, req)
		resp := reply.Message.(*message.FetchResponse)
		checkNoFalseGap(r, req, resp, 0)
		session = resp.SessionID
		got := deliveredIn(resp)
		if style != "alternating" || len(got) > 0 { // a reader polls until it has records
			sent++
		}
		if len(resp.Responses) == 0 {
			return nil, 0
		}
		return got, reply.Size
	}
}

// checkNoFalseGap checks that a response without records shows no partition that has some at offset.
func checkNoFalseGap(r *Fixture, req *message.FetchRequest, resp *message.FetchResponse, offset int64) {
	if len(deliveredIn(resp)) > 0 || r.T.Failed() {
		return
	}
	if len(resp.Responses) == 0 && req.SessionID == 0 && resp.ThrottleTimeMs == 0 {
		r.T.Error("a full response has neither topics nor a throttle time")
	}
	for _, t := range resp.Responses {
		for _, p := range t.Partitions {
			if p.HighWatermark > offset {
				r.T.Errorf("a response without records shows the end %d to a fetch at %d", p.HighWatermark, offset)
			}
		}
	}
}

func fetchOfLogs(logs []ProgressLog) *message.FetchRequest {
	req := &message.FetchRequest{ReplicaID: -1, MinBytes: 1, MaxBytes: 50 << 20, MaxWaitMs: 500, SessionEpoch: -1}
	for _, l := range logs {
		topic := FetchFrom("", l.Topic.ID, l.Index, 0).Topics[0]
		topic.Partitions[0].PartitionMaxBytes = 32_000
		req.Topics = append(req.Topics, topic)
	}
	return req
}

func deliveredIn(resp *message.FetchResponse) delivered {
	got := delivered{}
	for _, t := range resp.Responses {
		for _, p := range t.Partitions {
			if n := len(p.Records.Bytes); n > 0 {
				got[share.Key{Topic: t.TopicID, Partition: p.PartitionIndex}] = n
			}
		}
	}
	return got
}

// shareFetcher accepts each record in its next fetch, and appends another for it.
func shareFetcher(r *Fixture, p *Peer, logs []ProgressLog) func() (delivered, int) {
	m := &ShareMember{Peer: p, Req: message.ShareFetchRequest{
		GroupID: new("g"), MemberID: &p.ClientID, MaxBytes: 50 << 20, MaxRecords: 500, BatchSize: 500, MaxWaitMs: 500}}
	for _, l := range logs {
		m.Add(l.Topic.ID, l.Index)
	}
	if code := m.Rejoin(); code != kafka.NoError {
		r.T.Fatalf("join: %s", code)
	}
	return func() (delivered, int) {
		reply := p.Send(kafka.KeyShareFetch, 2, &m.Req)
		m.Req.ShareSessionEpoch++
		m.Req.Topics = nil
		got := delivered{}
		for _, t := range reply.Message.(*message.ShareFetchResponse).Responses {
			for _, part := range t.Partitions {
				k := share.Key{Topic: t.TopicID, Partition: part.PartitionIndex}
				l := logs[slices.IndexFunc(logs, func(l ProgressLog) bool { return l.Key() == k })]
				for _, a := range part.AcquiredRecords {
					got[k] = len(part.Records.Bytes)
					r.AppendTo(l, int(a.LastOffset-a.FirstOffset+1))
					m.Add(k.Topic, k.Partition)
					m.Req.Topics[len(m.Req.Topics)-1].Partitions[0].AcknowledgementBatches = []message.AcknowledgementBatch{
						{FirstOffset: a.FirstOffset, LastOffset: a.LastOffset, AcknowledgeTypes: []int8{share.Accept}}}
				}
			}
		}
		if len(got) == 0 && reply.Mute != nil {
			return nil, 0
		}
		return got, reply.Size
	}
}

func (r *progressRun) startConsumer(i int, turn time.Duration) {
	style := pickOne(r.random, fetchStyles...)
	logs := slices.Clone(r.logs)
	r.random.Shuffle(len(logs), func(i, j int) { logs[i], logs[j] = logs[j], logs[i] })
	if i > 0 {
		logs = logs[:pickOne(r.random, 2, 4, 8)]
	} else if style == "alternating" {
		style = "fixed" // one consumer always asks for everything, and so uses up the rate
	}
	p := r.ConnectWithID(fmt.Sprint(style, "-", i))
	client := r.watch(p.ClientID, turn)
	partitions := map[share.Key]*longestWait{}
	for _, l := range logs {
		name := fmt.Sprintf("%s-%d of %s", l.Topic.Name, l.Index, p.ClientID)
		partitions[l.Key()] = r.watch(name, time.Duration(len(logs))*turn)
	}
	fetch := fetcher(r.Fixture, p, style, logs)
	r.repeat(p, 0, func() {
		got, size := fetch()
		records := 0
		for k, n := range got {
			client.note(time.Now())
			partitions[k].note(time.Now())
			records += n
			if k.Topic == r.logs[0].Topic.ID {
				r.count("t", n)
			}
		}
		r.count("fetches", r.charged(size, records))
	})
}

func (r *progressRun) startProducers() {
	id := r.Topic("t3", 1).ID
	for i := range 2 {
		p := r.ConnectWithID(fmt.Sprint("producer-", i))
		wait := r.watch(p.ClientID, r.timeFor(3)+time.Second+r.requestWait())
		records := Sized(r.largest)
		r.repeat(p, 0, func() {
			reply := p.Send(kafka.KeyProduce, 13, ProduceTo("", id, 0, 1, records))
			wait.note(time.Now())
			r.count("writes", r.charged(reply.Request, len(records)))
		})
	}
}

// startRequestFlood starts clients that use up the request time. Call it after all others have
// started. In a pool of n connections, each may have to repay its request at 1/(n+1) of the rate.
func (r *progressRun) startRequestFlood() {
	const flooders = 2
	bound := r.requestWait()
	if r.requests.pool == 1 {
		bound = time.Duration(r.clients+flooders+1) * floodCost * 100 / progressPercent
	}
	for i := range flooders {
		p := r.ConnectWithID(fmt.Sprint("metadata-", i))
		p.ReadTime = floodCost
		wait := r.watch(p.ClientID, bound+10*time.Millisecond)
		r.repeat(p, 0, func() {
			p.Send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
			wait.note(time.Now())
		})
	}
}

// lookUp asks for a timestamp in partitions of one topic, and returns their offsets.
func lookUp(p *Peer, logs []ProgressLog, timestamp int64) (offsets []int64) {
	topic := message.ListOffsetsTopic{Name: logs[0].Topic.Name}
	for _, l := range logs {
		topic.Partitions = append(topic.Partitions,
			message.ListOffsetsPartition{PartitionIndex: l.Index, Timestamp: timestamp, CurrentLeaderEpoch: -1})
	}
	var resp message.ListOffsetsResponse
	p.Get(kafka.KeyListOffsets, 7, &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{topic}}, &resp)
	for _, found := range resp.Topics[0].Partitions {
		if found.Offset < 0 {
			p.T.Errorf("lookup of %d: got %+v, want an offset", timestamp, found)
		}
		offsets = append(offsets, found.Offset)
	}
	return offsets
}

// startLookups starts lag monitors, a client that seeks now and then, and one that never stops.
func (r *progressRun) startLookups() {
	const pause, middle = 30 * time.Second, 3
	logs := r.logs[progressPartitions:]
	for _, c := range []struct {
		name        string
		logs        []ProgressLog
		timestamp   int64
		pause, wait time.Duration
	}{
		{"monitor-first", logs, 0, pause, 0},
		{"monitor-largest", logs, partition.MaxTimestamp, pause, 0},
		{"seeker", logs[:1], middle, pause, r.timeFor(2)},
		{"flood", logs, middle, 0, r.timeFor(2 * (len(logs) + 1))},
	} {
		p := r.ConnectWithID(c.name)
		wait := r.watch(c.name, c.pause+c.wait+r.requestWait()+10*time.Millisecond)
		r.repeat(p, c.pause, func() {
			lookUp(p, c.logs, c.timestamp)
			wait.note(time.Now())
			if c.timestamp != middle {
				return
			}
			for _, l := range c.logs {
				r.count("lookups", l.Batch)
			}
		})
	}
}
