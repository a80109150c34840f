package txnapi_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// txnPermissionCases are requests of producer 0 of the transactional ID "tx". Each maps
// the permissions that it needs to the error without them.
var txnPermissionCases = map[string]struct {
	needs map[string]kafka.Code
	send  func(p *Peer, producerID int64) kafka.Code
}{
	"InitProducerId": {map[string]kafka.Code{writeTxn: 53}, func(p *Peer, id int64) kafka.Code {
		var resp message.InitProducerIdResponse
		p.Get(kafka.KeyInitProducerID, 5, &message.InitProducerIdRequest{TransactionalID: new("tx"), ProducerID: id, TransactionTimeoutMs: 1}, &resp)
		return resp.ErrorCode
	}},
	"AddPartitionsToTxn": {map[string]kafka.Code{writeTxn: 53, "WRITE TOPIC:t": 29}, func(p *Peer, id int64) kafka.Code {
		var resp message.AddPartitionsToTxnResponse
		p.Get(kafka.KeyAddPartitionsToTxn, 3, &message.AddPartitionsToTxnRequest{TransactionalID: "tx", ProducerID: id,
			Topics: []message.AddPartitionsToTxnTopic{{Name: "t", Partitions: []int32{0}}}}, &resp)
		return resp.Topics[0].Partitions[0].ErrorCode
	}},
	"batched AddPartitionsToTxn": {map[string]kafka.Code{"CLUSTER_ACTION CLUSTER:kafka-cluster": 31}, func(p *Peer, _ int64) kafka.Code {
		var resp message.AddPartitionsToTxnResponse
		p.Get(kafka.KeyAddPartitionsToTxn, 4, &message.AddPartitionsToTxnRequest{}, &resp)
		return resp.ErrorCode
	}},
	"AddOffsetsToTxn": {map[string]kafka.Code{writeTxn: 53, "READ GROUP:g": 30}, func(p *Peer, id int64) kafka.Code {
		var resp message.AddOffsetsToTxnResponse
		p.Get(kafka.KeyAddOffsetsToTxn, 4, &message.AddOffsetsToTxnRequest{TransactionalID: "tx", ProducerID: id, GroupID: "g"}, &resp)
		return resp.ErrorCode
	}},
	"Produce": {map[string]kafka.Code{writeTxn: 53, "WRITE TOPIC:t": 29}, func(p *Peer, id int64) kafka.Code {
		var resp message.ProduceResponse
		req := ProduceTo("t", kafka.TopicID{}, 0, -1, record.NewBuilder(record.None).Producer(id, 0, 0).Transactional().Add(1, nil, nil).Batch())
		req.TransactionalID = new("tx")
		p.Get(kafka.KeyProduce, 12, req, &resp)
		return resp.Responses[0].PartitionResponses[0].ErrorCode
	}},
	"TxnOffsetCommit": {map[string]kafka.Code{writeTxn: 53, "READ GROUP:g": 30, "READ TOPIC:t": 29}, func(p *Peer, id int64) kafka.Code {
		var resp message.TxnOffsetCommitResponse
		p.Get(kafka.KeyTxnOffsetCommit, 5, &message.TxnOffsetCommitRequest{TransactionalID: "tx", ProducerID: id, GroupID: "g", GenerationIDOrMemberEpoch: -1,
			Topics: []message.TxnOffsetCommitTopic{{Name: "t", Partitions: []message.TxnOffsetCommitPartition{{}}}}}, &resp)
		return resp.Topics[0].Partitions[0].ErrorCode
	}},
	"EndTxn": {map[string]kafka.Code{writeTxn: 53}, func(p *Peer, id int64) kafka.Code {
		var resp message.EndTxnResponse
		p.Get(kafka.KeyEndTxn, 5, &message.EndTxnRequest{TransactionalID: "tx", ProducerID: id}, &resp)
		return resp.ErrorCode
	}},
	"WriteTxnMarkers": {map[string]kafka.Code{"ALTER CLUSTER:kafka-cluster": 31}, func(p *Peer, _ int64) kafka.Code {
		var resp message.WriteTxnMarkersResponse
		p.Get(kafka.KeyWriteTxnMarkers, 1, &message.WriteTxnMarkersRequest{Markers: []message.WritableTxnMarker{{
			Topics: []message.WritableTxnMarkerTopic{{Name: "t", PartitionIndexes: []int32{0}}}}}}, &resp)
		return resp.Markers[0].Topics[0].Partitions[0].ErrorCode
	}},
	"DescribeTransactions": {map[string]kafka.Code{describeTxn: 53}, func(p *Peer, _ int64) kafka.Code {
		var resp message.DescribeTransactionsResponse
		p.Get(kafka.KeyDescribeTransactions, 0, &message.DescribeTransactionsRequest{TransactionalIDs: []string{"tx"}}, &resp)
		return resp.TransactionStates[0].ErrorCode
	}},
	"ListTransactions": {map[string]kafka.Code{describeTxn: kafka.TransactionalIDNotFound}, func(p *Peer, _ int64) kafka.Code {
		var resp message.ListTransactionsResponse
		if p.Get(kafka.KeyListTransactions, 0, &message.ListTransactionsRequest{}, &resp); len(resp.TransactionStates) == 0 {
			return kafka.TransactionalIDNotFound
		}
		return resp.ErrorCode
	}},
}

const (
	writeTxn    = "WRITE TRANSACTIONAL_ID:tx"
	describeTxn = "DESCRIBE TRANSACTIONAL_ID:tx"
)

func TestTransactionPermissions(t *testing.T) {
	for name, tc := range txnPermissionCases {
		needed := slices.Sorted(maps.Keys(tc.needs))
		for _, missing := range append(needed, "nothing") {
			r := NewFixture(t, WithAuthorizer(slices.DeleteFunc(slices.Clone(needed), func(p string) bool { return p == missing })...))
			r.Topic("t", 1)
			if _, err := r.Transactions.For("tx").Init(t.Context(), time.Now(), "tx", kafka.NoProducer, 60_000, tenant.Owner{}); err != nil {
				t.Fatal(err)
			}
			before, _, _ := r.Transactions.For("tx").Describe("tx")
			got := tc.send(r.Connect(PlainListener), before.Producer.ID)
			if after, _, _ := r.Transactions.For("tx").Describe("tx"); got != tc.needs[missing] || got != kafka.NoError && after != before {
				t.Errorf("%s lacking %s: got %s and state %+v, want %s", name, missing, got, after, tc.needs[missing])
			}
		}
	}
}
