//go:build e2e

package differential

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	readUncommitted int8 = 0
	readCommitted   int8 = 1
)

// A position is what a consumer remembers: its next offset, and the leader epoch of the
// record before it.
type position struct {
	offset int64
	epoch  int32
}

type bounds struct{ start, stable, end int64 }

// bounds returns zeros for a partition that does not exist.
func (s *session) bounds(p *partition) bounds {
	if !p.exists() {
		return bounds{}
	}
	lookUp := func(timestamp int64, isolation int8) int64 {
		resp := s.must(p.leader(), listOffsetsRequest(p, timestamp, isolation)).(*kmsg.ListOffsetsResponse)
		return resp.Topics[0].Partitions[0].Offset
	}
	return bounds{lookUp(earliest, readUncommitted), lookUp(latest, readCommitted), lookUp(latest, readUncommitted)}
}

// pickOffset returns an offset in the log or just outside it.
func (s *session) pickOffset(p *partition) int64 {
	b := s.bounds(p)
	inside := b.start + int64(s.rand.Float64()*float64(b.end-b.start))
	return pick(s, inside, inside, inside, inside, b.start, b.start, b.end, max(b.start-1, 0), b.end+1)
}

type fetchOptions struct {
	version   int16
	offset    int64
	isolation int8
}

type fetched struct {
	first   *kmsg.FetchResponse
	records []*kgo.Record // with markers, without the aborted records that a consumer drops
}

var decompressor = kgo.DefaultDecompressor()

// read fetches up to the end of the log, however the system divides it into responses.
func (s *session) read(host string, p *partition, o fetchOptions) (result fetched) {
	s.await("the end of the log", func() bool {
		for {
			resp, err := s.client.do(host, p.leader(), fetchRequest(p, o))
			s.check(err)
			fetch := resp.(*kmsg.FetchResponse)
			if result.first == nil || errorCode(fetch) != 0 {
				result.first = fetch
			}
			if errorCode(fetch) != 0 {
				return true
			}
			data := &fetch.Topics[0].Partitions[0]
			records, next := s.decode(data, o)
			result.records = append(result.records, records...)
			end := data.HighWatermark
			if o.isolation == readCommitted {
				end = data.LastStableOffset
			}
			if next >= end || next == o.offset {
				return next >= end // a cluster may have to download the records first
			}
			o.offset = next
		}
	})
	return result
}

func (s *session) decode(data *kmsg.FetchResponseTopicPartition, o fetchOptions) (records []*kgo.Record, next int64) {
	opts := kgo.ProcessFetchPartitionOpts{KeepControlRecords: true, Offset: o.offset}
	if o.isolation == readCommitted {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	decoded, next := kgo.ProcessFetchPartition(opts, data, decompressor, nil)
	s.check(decoded.Err)
	return decoded.Records, next
}

func fetchRequest(p *partition, o fetchOptions) *kmsg.FetchRequest {
	from := kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.FetchOffset, from.PartitionMaxBytes = p.index, o.offset, 1<<20
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.IsolationLevel, req.ReplicaID, req.SessionEpoch = o.version, o.isolation, -1, -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.topic.name, TopicID: p.topic.id, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
	return req
}

func (s *session) fetch() {
	p := s.pickPartition()
	s.compareFetch(p, fetchOptions{pick[int16](s, 11, 12, 17), s.pickOffset(p), pick(s, readUncommitted, readCommitted)})
}

func (s *session) compareFetch(p *partition, o fetchOptions) {
	s.describe("v%d of %s from %d, isolation level %d", o.version, p, o.offset, o.isolation)
	result := s.read(s.host, p, o)
	f := s.normalize(result.first, "RecordBatches", "AbortedTransactions", "DivergingEpoch", "SnapshotID", "PreferredReadReplica", "SessionID")
	var last *kgo.Record
	for _, r := range result.records {
		if r.Attrs.IsControl() {
			epoch := s.epochName(identity{r.ProducerID, r.ProducerEpoch})
			f.add("Markers", fmt.Sprintf("%d:%s/%s:%s", r.Offset, s.names[r.ProducerID], epoch, []string{"abort", "commit"}[r.Key[3]]))
			continue
		}
		f.add("Records", recordName(r))
		last = r
	}
	s.note(stableBelowStart, number(f["LastStableOffset"]) < number(f["LogStartOffset"]))
	s.record("Fetch", f)
	if last != nil {
		p.positions = append(p.positions, position{last.Offset + 1, last.LeaderEpoch})
	}
}

func recordName(r *kgo.Record) string {
	name := fmt.Sprintf("%d:%s=%s@%s", r.Offset, r.Key, r.Value, timestampName(r.Timestamp.UnixMilli()))
	return name + strings.Repeat("+header", len(r.Headers))
}

// Special timestamps of ListOffsets.
const (
	latest        = -1
	earliest      = -2
	maxTimestamp  = -3
	earliestLocal = -4
)

func listOffsetsRequest(p *partition, timestamp int64, isolation int8) *kmsg.ListOffsetsRequest {
	return &kmsg.ListOffsetsRequest{Version: 9, ReplicaID: -1, IsolationLevel: isolation, Topics: []kmsg.ListOffsetsRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: p.index, CurrentLeaderEpoch: -1, Timestamp: timestamp}}},
	}}
}

func (s *session) listOffsets() {
	p := s.pickPartition()
	some := recordEra + s.rand.Int64N(timestampRange)
	timestamp := pick(s, latest, earliest, maxTimestamp, earliestLocal, some, some, some)
	isolation := pick(s, readUncommitted, readCommitted)
	b := s.bounds(p)
	s.note(stableBelowStart, b.stable < b.start)
	s.note(latestStable, timestamp == latest && isolation == readCommitted)
	s.describe("%s at %s, isolation level %d", p, timestampName(timestamp), isolation)
	resp := s.send(p.leader(), listOffsetsRequest(p, timestamp, isolation)).(*kmsg.ListOffsetsResponse)
	found := resp.Topics[0].Partitions[0].Offset
	s.note(newestIsDeleted, timestamp == maxTimestamp && found >= 0 && found < b.start)
	f := s.normalize(resp)
	if timestamp == maxTimestamp && f["Timestamp"] == "now" {
		delete(f, "Offset") // it depends on which records share a millisecond
	}
	byTime := timestamp >= 0 || timestamp == maxTimestamp
	if byTime && p.purged && found >= b.start && s.isMarker(p, found) {
		for _, name := range []string{"Offset", "Timestamp"} {
			f[name] += ofMarker
		}
	}
	s.record("ListOffsets", f)
}

// ofMarker ends the values of a lookup that found a marker which the cleaner may remove.
const ofMarker = "(marker)"

func (s *session) isMarker(p *partition, offset int64) bool {
	records := s.read(ownerHost, p, fetchOptions{12, offset, readUncommitted}).records
	return len(records) > 0 && records[0].Offset == offset && records[0].Attrs.IsControl()
}

func (s *session) validatePosition() {
	if p := s.pickPartition(); len(p.positions) > 0 {
		s.comparePosition(p, pick(s, p.positions...))
	}
}

// comparePosition asks what a consumer asks after a leader change (KIP-320). Epochs have
// different numbers in each system, so only offsets are compared.
func (s *session) comparePosition(p *partition, at position) {
	s.describe("%s for the epoch of offset %d", p, at.offset-1)
	resp := s.send(p.leader(), &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
		{Topic: p.topic.name, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: p.index, CurrentLeaderEpoch: -1, LeaderEpoch: at.epoch}}},
	}}).(*kmsg.OffsetForLeaderEpochResponse)
	f := s.normalize(resp)
	if end := resp.Topics[0].Partitions[0]; end.ErrorCode == 0 {
		f["Truncated"] = fmt.Sprint(end.LeaderEpoch < 0 || end.EndOffset < at.offset)
	}
	s.record("OffsetForLeaderEpoch", f)
}

func (s *session) auditPartition(p *partition) {
	s.notePartition(p)
	if n := len(p.positions); n > 0 {
		s.comparePosition(p, p.positions[0])
		s.comparePosition(p, p.positions[n-1])
	}
	start := s.bounds(p).start
	s.compareFetch(p, fetchOptions{17, start, readUncommitted})
	s.compareFetch(p, fetchOptions{17, start, readCommitted})
	s.compareProducers(p)
}
