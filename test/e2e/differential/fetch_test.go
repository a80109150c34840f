//go:build e2e

package differential

import (
	"fmt"
	"maps"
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

func (s *session) bounds(p *partition) bounds {
	return bounds{s.logStart(p), s.lookUp(p, latest, readCommitted), s.logEnd(p)}
}

func (s *session) logStart(p *partition) int64 { return s.lookUp(p, earliest, readUncommitted) }
func (s *session) logEnd(p *partition) int64   { return s.lookUp(p, latest, readUncommitted) }

// lookUp returns 0 for a partition that does not exist.
func (s *session) lookUp(p *partition, timestamp int64, isolation int8) int64 {
	if !p.exists() {
		return 0
	}
	resp := s.must(p.leader(), listOffsetsRequest(p, timestamp, isolation)).(*kmsg.ListOffsetsResponse)
	return resp.Topics[0].Partitions[0].Offset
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
			if len(fetch.Topics) == 0 && fetch.ThrottleMillis == 1 {
				return false // a cluster has to download the records first
			}
			if result.first == nil || errorCode(fetch) != 0 {
				result.first = fetch
			}
			if errorCode(fetch) != 0 {
				return true
			}
			data := &fetch.Topics[0].Partitions[0]
			records, next := s.decode(data, o)
			result.records = append(result.records, records...)
			for _, r := range records {
				p.leaderEpochs[r.Offset] = r.LeaderEpoch
			}
			end := data.HighWatermark
			if o.isolation == readCommitted {
				end = data.LastStableOffset
			}
			if next >= end || next == o.offset {
				return next >= end
			}
			o.offset = next
		}
	})
	return result
}

// readAll returns the records and markers of a partition.
func (s *session) readAll(p *partition) []*kgo.Record {
	return s.read(ownerHost, p, fetchOptions{version: 12, offset: s.logStart(p)}).records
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
	p := s.pickLog()
	s.compareFetch(p, fetchOptions{pick[int16](s, 11, 12, 17), s.pickOffset(p), pick(s, readUncommitted, readCommitted)})
}

func (s *session) compareFetch(p *partition, o fetchOptions) []*kgo.Record {
	s.describe("v%d of %s from %d, isolation level %d", o.version, p, o.offset, o.isolation)
	result := s.read(s.host, p, o)
	f := s.normalize(result.first, "RecordBatches", "AbortedTransactions", "DivergingEpoch", "SnapshotID", "PreferredReadReplica", "SessionID")
	var last *kgo.Record
	for _, r := range result.records {
		switch name := removableMarkerField(r.Offset); {
		case !r.Attrs.IsControl():
			f.add("Records", recordName(r))
			last = r
		case p.removable[name] != "":
			f[name] = s.markerName(r)
		default:
			f.add("Markers", s.markerName(r))
		}
	}
	s.note(stableBelowStart, number(f["LastStableOffset"]) < number(f["LogStartOffset"]))
	s.record("Fetch", f)
	s.imply(maps.Clone(p.removable))
	if last != nil {
		p.positions = append(p.positions, position{last.Offset + 1, last.LeaderEpoch})
	}
	return result.records
}

func (s *session) markerName(r *kgo.Record) string {
	epoch := s.epochName(identity{r.ProducerID, r.ProducerEpoch})
	return fmt.Sprintf("%d:%s/%s:%s", r.Offset, s.names[r.ProducerID], epoch, []string{"abort", "commit"}[r.Key[3]])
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
	p := s.pickLog()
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
	implied := s.impliedLookup(p, timestamp, isolation)
	for _, result := range []fields{f, implied} {
		if timestamp == maxTimestamp && result["Timestamp"] == "now" {
			result["Offset"] = "any" // it depends on which records share a millisecond
		}
	}
	byTime := timestamp >= 0 || timestamp == maxTimestamp
	s.note(foundRemovable, byTime && p.removable[removableMarkerField(found)] != "")
	s.record("ListOffsets", f)
	s.imply(implied)
}

func (s *session) validatePosition() {
	if p := s.pickLog(); len(p.positions) > 0 {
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
	s.imply(s.impliedEpochEnd(p, at.epoch))
}

func (s *session) auditPartition(p *partition) {
	s.notePartition(p)
	if n := len(p.positions); n > 0 {
		s.comparePosition(p, p.positions[0])
		s.comparePosition(p, p.positions[n-1])
	}
	start := s.logStart(p)
	s.compareFetch(p, fetchOptions{17, start, readUncommitted})
	s.compareFetch(p, fetchOptions{17, start, readCommitted})
	s.compareProducers(p)
}
