//go:build e2e

package differential

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type identity struct {
	id    int64
	epoch int16
}

var noIdentity = identity{-1, -1}

type producer struct {
	name          string
	idempotent    bool
	transactionID *string
	v2            bool // uses transaction protocol V2 (KIP-890)

	identity
	previous        identity // before the last change
	failed          bool     // must initialize again
	timedOut        bool     // the coordinator has ended this identity
	timedOutEarlier bool     // timedOut at the latest restart
	sequences       map[*partition]int32
	sent            map[*partition]int  // how many of the last batches in written this identity sent
	added           map[*partition]bool // to the open transaction
	lost            map[*partition]bool // added, but deleted since, and not added again
	committed       map[*group]bool     // offsets in the open transaction
	retried         map[*partition]bool // an old batch was sent since the last new one

	// These outlast a change of identity, because a stale epoch can repeat an old batch.
	written              map[*partition][]batch // acknowledged batches
	writtenBeforeRestart map[*partition]int     // the length of written at the latest restart

	// commits counts the transactions since the last abort or initialization. lastCommit has
	// the partitions of the latest.
	commits    int
	lastCommit map[*partition]bool
}

// firstTransactional is the index of the first transactional producer of a session.
const firstTransactional = 3

func (s *session) setUpProducers() {
	s.producers = []*producer{{name: "idempotent1", idempotent: true}, {name: "idempotent2", idempotent: true}, {name: "plain"}}
	for i := range 2 {
		v2 := s.chance(50)
		name := fmt.Sprintf("txn%d-%s", i+1, map[bool]string{false: "v1", true: "v2"}[v2])
		s.producers = append(s.producers, &producer{name: name, idempotent: true, transactionID: new(s.prefix + name), v2: v2})
	}
	for _, p := range s.producers {
		p.identity = noIdentity
		p.written = map[*partition][]batch{}
		p.writtenBeforeRestart = map[*partition]int{}
		s.become(p, noIdentity)
	}
}

func (s *session) become(p *producer, next identity) {
	if next != noIdentity && !slices.Contains(s.epochs[next.id], next.epoch) {
		s.epochs[next.id] = append(s.epochs[next.id], next.epoch)
	}
	p.previous, p.identity = p.identity, next
	p.failed, p.timedOut, p.timedOutEarlier = false, false, false
	p.sequences = map[*partition]int32{}
	p.sent = map[*partition]int{}
	p.retried = map[*partition]bool{}
	p.forgetTransaction()
}

// initProducer gives an idempotent producer a new ID, or raises its epoch as clients do
// after an error.
func (s *session) initProducer() {
	p := pickSkewed(s, s.producers[:2]...)
	if s.chance(50) && p.identity != noIdentity {
		s.become(p, identity{p.id, p.epoch + 1})
		return
	}
	s.initialize(p, noIdentity, longTimeout)
}

func (s *session) initialize(p *producer, from identity, timeout int32) bool {
	s.describe("%s from epoch %d", p.name, from.epoch)
	s.aboutTransaction(p)
	resp := s.send(p.coordinator(), &kmsg.InitProducerIDRequest{
		Version: 5, TransactionalID: p.transactionID, TransactionTimeoutMillis: timeout, ProducerID: from.id, ProducerEpoch: from.epoch,
	}).(*kmsg.InitProducerIDResponse)
	if resp.ErrorCode == 0 && s.names[resp.ProducerID] == "" {
		s.names[resp.ProducerID] = fmt.Sprint(p.name, "#", s.step)
	}
	ok := s.observe(resp)
	s.imply(fields{"ProducerID": s.names[p.id], "ProducerEpoch": fmt.Sprint("e", len(s.epochs[p.id]))})
	if !ok {
		return false
	}
	lost := p.lost
	p.commits = 0
	s.become(p, identity{resp.ProducerID, resp.ProducerEpoch})
	s.compareLost(lost)
	return true
}

// ready initializes a producer if it needs that, and reports whether it can write.
func (s *session) ready(p *producer) bool {
	if p.idempotent && (p.identity == noIdentity || p.failed) {
		return s.initialize(p, noIdentity, longTimeout)
	}
	return true
}

func (s *session) produce() { s.write(pickSkewed(s, s.producers[:firstTransactional]...)) }

// The ways in which a write can deviate from the producer's next batch.
const (
	inOrder    fact = "in order"
	retry      fact = "retry"
	gap        fact = "sequence gap"
	staleEpoch fact = "stale epoch"
	notAdded   fact = "partition not added"
)

var invalidBatchErrors = []string{"INVALID_RECORD", "INVALID_TIMESTAMP", "MESSAGE_TOO_LARGE"}

func (s *session) write(p *producer) {
	to := s.pickLog()
	manner := inOrder
	if s.chance(25) && p.idempotent {
		manner = pick(s, retry, retry, retry, gap, staleEpoch, notAdded)
	}
	version := pick[int16](s, 7, 9, 11)
	if p.v2 || p.transactionID == nil && s.chance(50) {
		version = pick[int16](s, 12, 13)
	}
	b := s.randomBatch()
	age := pickSkewed(s, 1, 2, 3, 5, 6)
	if !s.ready(p) {
		return
	}

	needsAdding := p.transactionID != nil && !p.v2 && !p.added[to] && !p.lost[to]
	b.identity, b.sequence, b.transactional = p.identity, p.sequences[to], p.transactionID != nil
	switch {
	case !p.idempotent:
		b.sequence = -1
	case manner == retry && p.sent[to] > 0, manner == notAdded && needsAdding:
	case manner == gap:
		b.sequence += 2
	case manner == staleEpoch && p.previous.id == p.id:
		b.identity = p.previous
	default:
		manner = inOrder
	}
	if needsAdding && manner != notAdded && !s.addToTransaction(p, to) {
		return
	}

	s.describe("v%d by %s to %s, %s: epoch %d, sequence %d, %d records", version, p.name, to, manner, b.epoch, b.sequence, len(b.records))
	if manner == retry {
		age = min(age, p.sent[to])
		b = p.written[to][len(p.written[to])-age]
		s.describe("v%d by %s to %s, retry of batch -%d", version, p.name, to, age)
	}
	if i := slices.IndexFunc(p.written[to], b.repeats); i >= 0 && p.idempotent {
		s.note(retry, manner == staleEpoch)
		s.note(supersededBeforeRestart, i < p.writtenBeforeRestart[to]-1)
	}
	s.note(manner, true)
	s.note(outOfOrder, manner != inOrder)
	s.note(afterRetry, p.transactionID != nil && p.retried[to])
	s.noteProducer(p)
	s.note(partitionLost, p.lost[to])
	ok := s.compareProduce(p, to, b, version)
	switch {
	case !p.v2 && p.lost[to] && to.exists():
		p.failed = true // kaasd demands an abort, so the producer does the same on Kafka
	case manner == retry || manner == staleEpoch:
		p.retried[to] = true
	case ok:
		p.retried[to] = false
		p.sequences[to] = b.sequence + int32(len(b.records))
		p.sent[to]++
		p.written[to] = append(p.written[to], b)
	case manner == inOrder:
		p.failed = s.chance(60)
	}
}

// compareProduce sends a batch, and reports whether it was accepted.
func (s *session) compareProduce(p *producer, to *partition, b batch, version int16) bool {
	s.about(p.object(), to.topic.object())
	s.note(beforeAbortable, version < 11)
	s.note(knowsAbortable, version >= 11)
	end := s.logEnd(to)
	resp := s.send(to.leader(), produceRequest(version, p.transactionID, to, b.encode())).(*kmsg.ProduceResponse)
	ok := s.observe(resp)
	s.imply(s.impliedBySequence(to, b, end))
	if ok && p.idempotent && resp.Topics[0].Partitions[0].BaseOffset == end {
		b.offset = end
		to.appended = append(to.appended, b)
	}

	result := errorName(errorCode(resp))
	verified := ok || result == "OUT_OF_ORDER_SEQUENCE_NUMBER"
	if slices.Contains(invalidBatchErrors, result) {
		s.imply(fields{"ErrorCode": s.impliedByConfigs(to.topic, b)})
		if p.v2 { // Kafka has added the partition before it validated the batch
			verified = errorCode(s.probe(p.coordinator(), addPartitionRequest(p, b.identity, to))) == 0
		}
	}
	if p.v2 && verified {
		p.added[to] = true
		delete(p.lost, to)
	}
	return ok
}

// appendNow writes a record with the current time and returns its offset. An empty key
// stands for a unique one.
func (s *session) appendNow(p *partition, key string) int64 {
	if key == "" {
		key = fmt.Sprint("u", s.logEnd(p))
	}
	b := batch{identity: noIdentity, sequence: -1, timestamp: time.Now().UnixMilli()}
	b.records = []kmsg.Record{{Key: []byte(key), Value: []byte("-")}}
	resp := s.must(p.leader(), produceRequest(11, nil, p, b.encode())).(*kmsg.ProduceResponse)
	return resp.Topics[0].Partitions[0].BaseOffset
}

func produceRequest(version int16, transactionID *string, p *partition, records []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: version, TransactionID: transactionID, Acks: -1, TimeoutMillis: timeoutMillis, Topics: []kmsg.ProduceRequestTopic{
		{Topic: p.topic.name, TopicID: p.topic.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.index, Records: records}}},
	}}
}

type batch struct {
	identity
	sequence      int32
	transactional bool
	gzip          bool
	timestamp     int64
	records       []kmsg.Record
	offset        int64 // once it is appended
}

// repeats reports whether a broker takes b for a retry of earlier. It does not compare records.
func (b batch) repeats(earlier batch) bool {
	return b.identity == earlier.identity && b.sequence == earlier.sequence && len(b.records) == len(earlier.records)
}

// timestampRange bounds the timestamps of generated batches, relative to recordEra.
const timestampRange = 100

func (s *session) randomBatch() batch {
	b := batch{gzip: s.chance(20), timestamp: recordEra + s.rand.Int64N(timestampRange)}
	for i := range pickSkewed[int32](s, 1, 2, 3, 4) {
		r := kmsg.Record{OffsetDelta: i, Key: fmt.Append(nil, "k", s.rand.IntN(5)), Value: fmt.Append(nil, s.rand.IntN(1000))}
		if i > 0 {
			r.TimestampDelta64 = s.rand.Int64N(10)
		}
		switch n := s.rand.IntN(100); {
		case n < 12:
			r.Value = nil
		case n < 15:
			r.Key = nil
		case n < 18 && !b.gzip:
			r.Headers = []kmsg.Header{{Key: "padding", Value: []byte(strings.Repeat("x", 2000))}}
		}
		b.records = append(b.records, r)
	}
	return b
}

func (b batch) encode() []byte {
	out := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: b.timestamp,
		ProducerID: b.id, ProducerEpoch: b.epoch, FirstSequence: b.sequence,
		NumRecords: int32(len(b.records)), LastOffsetDelta: int32(len(b.records) - 1),
	}
	for _, r := range b.records {
		r.Length = int32(len(r.AppendTo(nil)) - 1) // a length of 0 takes one byte
		out.Records = r.AppendTo(out.Records)
		out.MaxTimestamp = max(out.MaxTimestamp, b.timestamp+r.TimestampDelta64)
	}
	if b.gzip {
		out.Attributes |= int16(kgo.CodecGzip)
		out.Records = gzipped(out.Records)
	}
	if b.transactional {
		out.Attributes |= 0x10
	}
	raw := out.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

func gzipped(data []byte) []byte {
	var buf bytes.Buffer
	w, _ := gzip.NewWriterLevel(&buf, gzip.HuffmanOnly) // the level is valid, and a Buffer does not fail
	_, _ = w.Write(data)
	_ = w.Close()
	return buf.Bytes()
}

func describeProducersRequest(p *partition) *kmsg.DescribeProducersRequest {
	return &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}}}
}

func (s *session) describeProducers() { s.compareProducers(s.pickLog()) }

func (s *session) compareProducers(p *partition) {
	s.describe("%s", p)
	resp := s.send(p.leader(), describeProducersRequest(p)).(*kmsg.DescribeProducersResponse)
	s.record("DescribeProducers", s.normalizeProducers(resp))
	s.imply(p.atStop)
}

// The parts of a normalized producer, which ", " separates.
const (
	sequencePart = iota + 1
	timePart
	transactionPart
)

func (s *session) normalizeProducers(resp *kmsg.DescribeProducersResponse) fields {
	f := s.normalize(resp, "ActiveProducers")
	for _, a := range resp.Topics[0].Partitions[0].ActiveProducers {
		f["Producer "+s.valueName("ProducerID", a.ProducerID)] = fmt.Sprintf("(%s, sequence %d, time %s, transaction %d)",
			s.epochName(identity{a.ProducerID, int16(a.ProducerEpoch)}), a.LastSequence, timestampName(a.LastTimestamp), a.CurrentTxnStartOffset)
	}
	return f
}
