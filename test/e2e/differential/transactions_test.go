//go:build e2e

package differential

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// longTimeout, in milliseconds, outlasts a test.
const longTimeout = 1_800_000

func (p *producer) coordinator() route {
	if p.transactionID == nil {
		return anyBroker
	}
	return route{transactionID: *p.transactionID}
}

func (p *producer) forgetTransaction() {
	p.added = map[*partition]bool{}
	p.lost = map[*partition]bool{}
	p.committed = map[*group]bool{}
}

func (s *session) pickTransactional() *producer {
	return pickSkewed(s, s.producers[firstTransactional:]...)
}

func (s *session) noteProducer(p *producer) {
	s.note(protocolV1, p.transactionID != nil && !p.v2)
	s.note(transactional, p.transactionID != nil)
	s.note(transactionLostPartition, len(p.lost) > 0)
}

// aboutTransaction is about for a request that can end a transaction.
func (s *session) aboutTransaction(p *producer) {
	objects := []object{p.object()}
	for to := range p.added {
		objects = append(objects, to.topic.object())
	}
	for to := range p.lost {
		objects = append(objects, to.topic.object())
	}
	for g := range p.committed {
		objects = append(objects, g.object())
	}
	s.about(objects...)
}

func (s *session) produceInTransaction() { s.write(s.pickTransactional()) }

// initTransactions starts a new instance of a producer, or recovers the current one (KIP-360).
func (s *session) initTransactions() {
	p := s.pickTransactional()
	s.noteProducer(p)
	s.note(timedOutBeforeRestart, p.timedOutEarlier)
	s.initialize(p, pick(s, noIdentity, p.identity), longTimeout)
}

func addPartitionRequest(p *producer, as identity, to *partition) *kmsg.AddPartitionsToTxnRequest {
	return &kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: *p.transactionID, ProducerID: as.id, ProducerEpoch: as.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: to.topic.name, Partitions: []int32{to.index}}},
	}
}

func (s *session) addToTransaction(p *producer, to *partition) bool {
	s.describe("%s to %s, epoch %d", to, p.name, p.epoch)
	s.about(p.object())
	ok := s.compare(p.coordinator(), addPartitionRequest(p, p.identity, to))
	if ok {
		p.added[to] = true
	} else {
		p.failed = s.chance(60)
	}
	return ok
}

// addRegisteredAhead does before a stop what a new coordinator does if
// transactions were under 15 s apart, which depends on the machine. It adds the partitions
// of the last commit to an open transaction. After a kill, that coordinator also presumes
// that a V2 producer which has committed twice has begun again.
func (s *session) addRegisteredAhead(p *producer, kill bool) {
	if p.commits == 0 {
		return
	}
	presumed := kill && p.v2 && p.commits > 1
	if !presumed && s.transactionState(p) != "Ongoing" {
		return
	}
	if presumed { // the last commit may have had only offsets
		s.must(p.coordinator(), addPartitionRequest(p, p.identity, anchorPartition))
	}
	for to := range p.lastCommit {
		s.must(p.coordinator(), addPartitionRequest(p, p.identity, to))
		p.added[to] = true
	}
}

func (s *session) commitInTransaction() {
	p, g, in := s.pickTransactional(), s.pickGroup(), s.pickPartition()
	from := s.pickCommitter(g)
	offset := s.rand.Int64N(100)
	if !s.ready(p) {
		return
	}
	s.noteProducer(p)
	s.about(p.object(), g.object())
	s.describe("%s at %d in %s by %s, %s", in, offset, g.name, p.name, from)
	version := pick[int16](s, 5, 6)
	if !p.v2 {
		version = 3
		add := &kmsg.AddOffsetsToTxnRequest{Version: 3, TransactionalID: *p.transactionID, ProducerID: p.id, ProducerEpoch: p.epoch, Group: g.name}
		if !s.compare(p.coordinator(), add) {
			return
		}
	}
	s.request += fmt.Sprint(", v", version)
	p.committed[g] = true
	s.compare(g.coordinator(), &kmsg.TxnOffsetCommitRequest{
		Version: version, TransactionalID: *p.transactionID, ProducerID: p.id, ProducerEpoch: p.epoch,
		Group: g.name, Generation: from.epoch, MemberID: from.id, InstanceID: from.instance,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: in.topic.name, TopicID: in.topic.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
			{Partition: in.index, Offset: offset, LeaderEpoch: -1},
		}}},
	})
	s.latest().committed = offset
}

func (s *session) endTransaction() {
	p := s.pickTransactional()
	commit := s.chance(60)
	stale := s.chance(15)
	if p.identity == noIdentity {
		return
	}
	as := p.identity
	if stale && p.previous != noIdentity {
		as = p.previous
	}
	s.note(staleEpoch, as != p.identity)
	s.end(p, as, commit)
}

func (s *session) end(p *producer, as identity, commit bool) {
	req := &kmsg.EndTxnRequest{Version: 3, TransactionalID: *p.transactionID, ProducerID: as.id, ProducerEpoch: as.epoch, Commit: commit}
	if p.v2 {
		req.Version = 5
	}
	s.noteProducer(p)
	s.describe("%s, epoch %d, commit: %t", p.name, as.epoch, commit)
	s.aboutTransaction(p)
	open := s.transactionState(p) == "Ongoing"
	resp := s.send(p.coordinator(), req).(*kmsg.EndTxnResponse)
	if !s.observe(resp) {
		return
	}
	switch {
	case !commit:
		p.commits = 0
	case open:
		p.commits++
		p.lastCommit = p.added
	}
	s.await("transaction markers", func() bool { return !strings.HasPrefix(s.transactionState(p), "Prepare") })
	next := identity{resp.ProducerID, resp.ProducerEpoch}
	defer s.compareLost(p.lost)
	switch {
	case !p.v2:
		p.forgetTransaction()
	case next != p.identity:
		s.become(p, next)
	}
}

// compareLost looks for the markers of an ended transaction in the topics that have replaced
// those it wrote to.
func (s *session) compareLost(lost map[*partition]bool) {
	for _, t := range s.topics {
		for _, p := range t.partitions[:t.count] {
			if lost[p] {
				s.describe("%s", p)
				s.about(t.object())
				s.record("end of the log", fields{"Offset": fmt.Sprint(s.logEnd(p))})
			}
		}
	}
}

// timeOutTransaction lets the coordinator abort a transaction, without telling the producer.
// The transaction has no records, because a write would race with the timeout.
func (s *session) timeOutTransaction() {
	p, in := s.pickTransactional(), s.pickPartition()
	if p.v2 || !in.exists() {
		return // only a write adds a partition in V2
	}
	s.noteProducer(p)
	if s.initialize(p, noIdentity, 1) && s.addToTransaction(p, in) {
		s.await("the transaction timeout", func() bool { return s.transactionState(p) == "CompleteAbort" })
		p.timedOut = true
		s.aboutTransaction(p) // the partition has got a marker
		s.compareTransaction(p)
	}
}

func describeTransactionRequest(p *producer) *kmsg.DescribeTransactionsRequest {
	return &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{*p.transactionID}}
}

func (s *session) transactionState(p *producer) string {
	return s.must(p.coordinator(), describeTransactionRequest(p)).(*kmsg.DescribeTransactionsResponse).TransactionStates[0].State
}

func (s *session) describeTransaction() {
	p := s.pickTransactional()
	s.about(p.object())
	s.compareTransaction(p)
}

func (s *session) compareTransaction(p *producer) {
	s.noteProducer(p)
	s.describe("%s", p.name)
	resp := s.send(p.coordinator(), describeTransactionRequest(p)).(*kmsg.DescribeTransactionsResponse)
	f := s.normalize(resp, "Topics")
	for _, t := range resp.TransactionStates[0].Topics {
		f["Topic "+strings.TrimPrefix(t.Topic, s.prefix)] = fmt.Sprint(slices.Sorted(slices.Values(t.Partitions)))
	}
	s.record("DescribeTransactions", f)
	s.imply(s.impliedPartitions(p))
}
