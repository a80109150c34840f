package integration

import (
	"encoding/binary"
	"slices"
	"strings"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// prepareTransactions creates the transaction that an exchange belongs to, and
// substitutes its producer in the request.
func (s *replayFixture) prepareTransactions() {
	switch m := s.req.(type) {
	case *message.ApiVersionsRequest:
		if m.ClusterID != nil && s.code() == kafka.NoError {
			m.ClusterID, s.modified = new(s.b.ClusterID()), true
		}
	case *message.AddPartitionsToTxnRequest:
		m.ProducerID, m.ProducerEpoch = s.openTxn(m.TransactionalID, "")
		for i := range m.Transactions {
			t := &m.Transactions[i]
			t.ProducerID, t.ProducerEpoch = s.openTxn(t.TransactionalID, "")
		}
	case *message.AddOffsetsToTxnRequest:
		m.ProducerID, m.ProducerEpoch = s.openTxn(m.TransactionalID, "")
	case *message.EndTxnRequest:
		m.ProducerID, m.ProducerEpoch = s.openTxn(m.TransactionalID, "")
	case *message.TxnOffsetCommitRequest:
		m.ProducerID, m.ProducerEpoch = s.openTxn(m.TransactionalID, m.GroupID)
		m.GenerationIDOrMemberEpoch, m.MemberID = -1, ""
	case *message.ProduceRequest:
		if m.TransactionalID != nil {
			s.adoptBatches(m)
		}
	case *message.DescribeTransactionsRequest:
		for _, state := range s.recorded.(*message.DescribeTransactionsResponse).TransactionStates {
			if state.ErrorCode == kafka.NoError {
				s.openTxn(state.TransactionalID, "")
			}
		}
	case *message.ListTransactionsRequest:
		for _, state := range s.recorded.(*message.ListTransactionsResponse).TransactionStates {
			s.openTxn(state.TransactionalID, "")
		}
	}
}

// openTxn begins a transaction with a group and all partitions of the exchange.
func (s *replayFixture) openTxn(id, group string) (producerID int64, epoch int16) {
	if id == "" || s.recordedError(kafka.InvalidProducerIDMapping) {
		return -1, -1
	}
	c := newTxnClient(s.admin, txnV1, id)
	c.must(c.init())
	producerID, epoch, s.modified = c.producer.ID, c.producer.Epoch, true
	call[message.AddOffsetsToTxnResponse](s.admin, 3, &message.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: producerID, ProducerEpoch: epoch, GroupID: group})
	for _, t := range s.topics {
		for index := range t.partitions {
			call[message.AddPartitionsToTxnResponse](s.admin, 3, &message.AddPartitionsToTxnRequest{TransactionalID: id, ProducerID: producerID, ProducerEpoch: epoch,
				Topics: []message.AddPartitionsToTxnTopic{{Name: t.name, Partitions: []int32{index}}}})
		}
	}
	if s.recordedError(kafka.ProducerFenced) || s.recordedError(kafka.InvalidProducerEpoch) {
		c.must(c.init())
	}
	return producerID, epoch
}

// recordedError reports whether any part of the recorded response has the code.
func (s *replayFixture) recordedError(code kafka.Code) bool {
	return s.recorded != nil && slices.ContainsFunc(shapeOf(s.recorded).lines(), func(line string) bool {
		return strings.Contains(line, "ErrorCode="+code.String())
	})
}

func (s *replayFixture) adoptBatches(req *message.ProduceRequest) {
	const producerIDAt, epochAt = 43, 51 // positions in the batch header
	id, epoch := s.openTxn(*req.TransactionalID, "")
	for _, t := range req.TopicData {
		for i := range t.PartitionData {
			b := record.Batch(slices.Clone(t.PartitionData[i].Records.Bytes))
			binary.BigEndian.PutUint64(b[producerIDAt:], uint64(id))
			binary.BigEndian.PutUint16(b[epochAt:], uint16(epoch))
			updateCRC(b)
			t.PartitionData[i].Records.Bytes = b
		}
	}
}
