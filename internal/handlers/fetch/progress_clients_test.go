package handlers

import (
	"fmt"
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/group/share"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// delivered is the bytes of records per partition of a response.
type delivered map[share.Key]int

func (l progressLog) key() share.Key { return share.Key{Topic: l.topic.ID, Partition: l.index} }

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
func (r *fixture) fetcher(p *peer, style string, logs []progressLog) func() (delivered, int) {
	if style == "share" {
		return r.shareFetcher(p, logs)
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
		reply := p.send(kafka.KeyFetch, 13, req)
		resp := reply.message.(*message.FetchResponse)
		r.checkNoFalseGap(req, resp, 0)
		session = resp.SessionID
		got := deliveredIn(resp)
		if style != "alternating" || len(got) > 0 { // a reader polls until it has records
			sent++
		}
		if len(resp.Responses) == 0 {
			return nil, 0
		}
		return got, reply.size
	}
}

// checkNoFalseGap checks that a response without records shows no partition that has some at offset.
func (r *fixture) checkNoFalseGap(req *message.FetchRequest, resp *message.FetchResponse, offset int64) {
	if len(deliveredIn(resp)) > 0 || r.t.Failed() {
		return
	}
	if len(resp.Responses) == 0 && req.SessionID == 0 && resp.ThrottleTimeMs == 0 {
		r.t.Error("a full response has neither topics nor a throttle time")
	}
	for _, t := range resp.Responses {
		for _, p := range t.Partitions {
			if p.HighWatermark > offset {
				r.t.Errorf("a response without records shows the end %d to a fetch at %d", p.HighWatermark, offset)
			}
		}
	}
}

func fetchOfLogs(logs []progressLog) *message.FetchRequest {
	req := &message.FetchRequest{ReplicaID: -1, MinBytes: 1, MaxBytes: 50 << 20, MaxWaitMs: 500, SessionEpoch: -1}
	for _, l := range logs {
		topic := fetchFrom("", l.topic.ID, l.index, 0).Topics[0]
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
func (r *fixture) shareFetcher(p *peer, logs []progressLog) func() (delivered, int) {
	m := &shareMember{peer: p, req: message.ShareFetchRequest{
		GroupID: new("g"), MemberID: &p.clientID, MaxBytes: 50 << 20, MaxRecords: 500, BatchSize: 500, MaxWaitMs: 500}}
	for _, l := range logs {
		m.add(l.topic.ID, l.index)
	}
	if code := m.rejoin(); code != kafka.NoError {
		r.t.Fatalf("join: %s", code)
	}
	return func() (delivered, int) {
		reply := p.send(kafka.KeyShareFetch, 2, &m.req)
		m.req.ShareSessionEpoch++
		m.req.Topics = nil
		got := delivered{}
		for _, t := range reply.message.(*message.ShareFetchResponse).Responses {
			for _, part := range t.Partitions {
				k := share.Key{Topic: t.TopicID, Partition: part.PartitionIndex}
				l := logs[slices.IndexFunc(logs, func(l progressLog) bool { return l.key() == k })]
				for _, a := range part.AcquiredRecords {
					got[k] = len(part.Records.Bytes)
					r.appendTo(l, int(a.LastOffset-a.FirstOffset+1))
					m.add(k.Topic, k.Partition)
					m.req.Topics[len(m.req.Topics)-1].Partitions[0].AcknowledgementBatches = []message.AcknowledgementBatch{
						{FirstOffset: a.FirstOffset, LastOffset: a.LastOffset, AcknowledgeTypes: []int8{share.Accept}}}
				}
			}
		}
		if len(got) == 0 && reply.Mute != nil {
			return nil, 0
		}
		return got, reply.size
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
	p := r.connectWithID(fmt.Sprint(style, "-", i))
	client := r.watch(p.clientID, turn)
	partitions := map[share.Key]*longestWait{}
	for _, l := range logs {
		name := fmt.Sprintf("%s-%d of %s", l.topic.Name, l.index, p.clientID)
		partitions[l.key()] = r.watch(name, time.Duration(len(logs))*turn)
	}
	fetch := r.fetcher(p, style, logs)
	r.repeat(p, 0, func() {
		got, size := fetch()
		records := 0
		for k, n := range got {
			client.note(time.Now())
			partitions[k].note(time.Now())
			records += n
			if k.Topic == r.logs[0].topic.ID {
				r.count("t", n)
			}
		}
		r.count("fetches", r.charged(size, records))
	})
}

func (r *progressRun) startProducers() {
	id := r.topic("t3", 1).ID
	for i := range 2 {
		p := r.connectWithID(fmt.Sprint("producer-", i))
		wait := r.watch(p.clientID, r.timeFor(3)+time.Second+r.requestWait())
		records := sized(r.largest)
		r.repeat(p, 0, func() {
			reply := p.send(kafka.KeyProduce, 13, produceTo("", id, 0, 1, records))
			wait.note(time.Now())
			r.count("writes", r.charged(reply.request, len(records)))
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
		p := r.connectWithID(fmt.Sprint("metadata-", i))
		p.readTime = floodCost
		wait := r.watch(p.clientID, bound+10*time.Millisecond)
		r.repeat(p, 0, func() {
			p.send(kafka.KeyMetadata, 12, &message.MetadataRequest{})
			wait.note(time.Now())
		})
	}
}

// lookUp asks for a timestamp in partitions of one topic, and returns their offsets.
func (p *peer) lookUp(logs []progressLog, timestamp int64) (offsets []int64) {
	topic := message.ListOffsetsTopic{Name: logs[0].topic.Name}
	for _, l := range logs {
		topic.Partitions = append(topic.Partitions,
			message.ListOffsetsPartition{PartitionIndex: l.index, Timestamp: timestamp, CurrentLeaderEpoch: -1})
	}
	var resp message.ListOffsetsResponse
	p.get(kafka.KeyListOffsets, 7, &message.ListOffsetsRequest{Topics: []message.ListOffsetsTopic{topic}}, &resp)
	for _, found := range resp.Topics[0].Partitions {
		if found.Offset < 0 {
			p.t.Errorf("lookup of %d: got %+v, want an offset", timestamp, found)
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
		logs        []progressLog
		timestamp   int64
		pause, wait time.Duration
	}{
		{"monitor-first", logs, 0, pause, 0},
		{"monitor-largest", logs, partition.MaxTimestamp, pause, 0},
		{"seeker", logs[:1], middle, pause, r.timeFor(2)},
		{"flood", logs, middle, 0, r.timeFor(2 * (len(logs) + 1))},
	} {
		p := r.connectWithID(c.name)
		wait := r.watch(c.name, c.pause+c.wait+r.requestWait()+10*time.Millisecond)
		r.repeat(p, c.pause, func() {
			p.lookUp(c.logs, c.timestamp)
			wait.note(time.Now())
			if c.timestamp != middle {
				return
			}
			for _, l := range c.logs {
				r.count("lookups", l.batch)
			}
		})
	}
}
