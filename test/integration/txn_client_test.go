package integration

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// txnClient is a transactional producer on a rawClient. Its group has the name of
// its transactional ID. It only adopts a new epoch and never retries.
type txnClient struct {
	*rawClient
	txnVersions
	id        string
	timeoutMs int32
	producer  kafka.Producer
	sequences map[string]int32 // by topic
}

// txnVersions are the request versions that one generation of clients uses.
type txnVersions struct{ initVersion, addVersion, produceVersion, offsetVersion, endVersion int16 }

var (
	txnV0 = txnVersions{3, 1, 7, 3, 1} // before PRODUCER_FENCED and TRANSACTION_ABORTABLE
	txnV1 = txnVersions{5, 3, 11, 4, 4}
	txnV2 = txnVersions{5, 3, 12, 5, 5}
)

func inBothTxnProtocols(t *testing.T, test func(*testing.T, txnVersions)) {
	for i, v := range []txnVersions{txnV1, txnV2} {
		t.Run(fmt.Sprint("V", i+1), func(t *testing.T) {
			t.Parallel()
			test(t, v)
		})
	}
}

func newTxnClient(p *rawClient, v txnVersions, id string) *txnClient {
	return &txnClient{rawClient: p, txnVersions: v, id: id, timeoutMs: 600_000, producer: kafka.NoProducer, sequences: map[string]int32{}}
}

// startTxnClient creates topics and returns an initialized producer of the ID "tx".
func startTxnClient(p *rawClient, v txnVersions, topics ...string) *txnClient {
	for _, topic := range topics {
		p.newTopic(topic)
	}
	c := newTxnClient(p, v, "tx")
	c.must(c.init())
	return c
}

func (c *txnClient) must(code kafka.Code) {
	c.t.Helper()
	c.want(code, kafka.NoError)
}

func (c *txnClient) want(got, want kafka.Code) {
	c.t.Helper()
	if got != want {
		c.t.Fatalf("%s: got %s, want %s", c.id, got, want)
	}
}

func (c *txnClient) adopt(code kafka.Code, id int64, epoch int16) kafka.Code {
	if code == kafka.NoError && id >= 0 {
		c.producer, c.sequences = kafka.Producer{ID: id, Epoch: epoch}, map[string]int32{}
	}
	return code
}

func (c *txnClient) init() kafka.Code {
	resp := call[message.InitProducerIdResponse](c.rawClient, c.initVersion, &message.InitProducerIdRequest{
		TransactionalID: &c.id, TransactionTimeoutMs: c.timeoutMs, ProducerID: c.producer.ID, ProducerEpoch: c.producer.Epoch})
	return c.adopt(resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch)
}

// addPartitions adds partition 0 of each topic and returns the code of the first.
func (c *txnClient) addPartitions(topics ...string) kafka.Code {
	req := &message.AddPartitionsToTxnRequest{TransactionalID: c.id, ProducerID: c.producer.ID, ProducerEpoch: c.producer.Epoch}
	for _, topic := range topics {
		req.Topics = append(req.Topics, message.AddPartitionsToTxnTopic{Name: topic, Partitions: []int32{0}})
	}
	results := call[message.AddPartitionsToTxnResponse](c.rawClient, c.addVersion, req).Topics
	i := slices.IndexFunc(results, func(r message.AddPartitionsToTxnTopicResult) bool { return r.Name == topics[0] })
	return results[i].Partitions[0].ErrorCode
}

func (c *txnClient) addGroup() kafka.Code {
	return call[message.AddOffsetsToTxnResponse](c.rawClient, c.addVersion, &message.AddOffsetsToTxnRequest{
		TransactionalID: c.id, ProducerID: c.producer.ID, ProducerEpoch: c.producer.Epoch, GroupID: c.id}).ErrorCode
}

func (c *txnClient) produceValue(topic, value string) kafka.Code {
	b := record.NewBuilder(record.None).Producer(c.producer.ID, c.producer.Epoch, c.sequences[topic]).Transactional()
	req := produceRequest(topic, -1, b.Add(time.Now().UnixMilli(), nil, []byte(value)).Batch())
	req.TransactionalID = &c.id
	result := c.produceOne(c.produceVersion, req)
	if result.ErrorCode == kafka.NoError {
		c.sequences[topic]++
	} else if result.BaseOffset != -1 {
		c.t.Errorf("got offset %d with %s, want -1", result.BaseOffset, result.ErrorCode)
	}
	return result.ErrorCode
}

func (c *txnClient) commitOffset(topic string, offset int64, generation int32) kafka.Code {
	return call[message.TxnOffsetCommitResponse](c.rawClient, c.offsetVersion, &message.TxnOffsetCommitRequest{
		TransactionalID: c.id, GroupID: c.id, ProducerID: c.producer.ID, ProducerEpoch: c.producer.Epoch, GenerationIDOrMemberEpoch: generation,
		Topics: []message.TxnOffsetCommitTopic{{Name: topic, Partitions: []message.TxnOffsetCommitPartition{{CommittedOffset: offset}}}},
	}).Topics[0].Partitions[0].ErrorCode
}

func (c *txnClient) endRequest(commit bool) *message.EndTxnRequest {
	return &message.EndTxnRequest{TransactionalID: c.id, ProducerID: c.producer.ID, ProducerEpoch: c.producer.Epoch, Commit: commit}
}

func (c *txnClient) end(commit bool) kafka.Code {
	resp := call[message.EndTxnResponse](c.rawClient, c.endVersion, c.endRequest(commit))
	return c.adopt(resp.ErrorCode, resp.ProducerID, resp.ProducerEpoch)
}

// write produces a value to each topic, as the client's protocol requires.
func (c *txnClient) write(value string, topics ...string) {
	c.t.Helper()
	if c.txnVersions != txnV2 {
		c.must(c.addPartitions(topics...))
	}
	for _, topic := range topics {
		c.must(c.produceValue(topic, value))
	}
}

func (c *txnClient) writeOffset(topic string, offset int64) {
	c.t.Helper()
	if c.txnVersions != txnV2 {
		c.must(c.addGroup())
	}
	c.must(c.commitOffset(topic, offset, -1))
}

func (c *txnClient) state() message.DescribeTransactionsState {
	return call[message.DescribeTransactionsResponse](c.rawClient, 0, &message.DescribeTransactionsRequest{TransactionalIDs: []string{c.id}}).TransactionStates[0]
}

func (c *txnClient) stableOffset(topic string) message.OffsetFetchResponsePartition {
	return call[message.OffsetFetchResponse](c.rawClient, 7, &message.OffsetFetchRequest{GroupID: c.id, RequireStable: true,
		Topics: []message.OffsetFetchTopic{{Name: topic, PartitionIndexes: []int32{0}}}}).Topics[0].Partitions[0]
}

// readCommitted concatenates the values that a read_committed consumer sees. It
// appends "..." if an open transaction hides more.
func (p *rawClient) readCommitted(t *testing.T, topic string) (values string) {
	t.Helper()
	for req := fetchRequest(topic, 0); ; {
		req.IsolationLevel = 1
		got := p.fetchOne(12, req)
		switch {
		case got.ErrorCode != kafka.NoError:
			t.Fatalf("fetch %s: %s", topic, got.ErrorCode)
		case len(got.Records.Bytes) == 0 && req.Topics[0].Partitions[0].FetchOffset < got.LastStableOffset && req.MaxWaitMs == 0:
			req.MinBytes, req.MaxWaitMs = 1, 30_000 // a cluster first downloads the records
			continue
		case len(got.Records.Bytes) == 0 && got.LastStableOffset < got.HighWatermark:
			return values + "..."
		case len(got.Records.Bytes) == 0:
			return values
		}
		req.MinBytes, req.MaxWaitMs = 0, 0
		aborted := got.AbortedTransactions
		for _, b := range batches(t, got.Records.Bytes) {
			req.Topics[0].Partitions[0].FetchOffset = b.NextOffset()
			covers := func(a message.FetchResponseAbortedTransaction) bool {
				return b.Transactional() && a.ProducerID == b.ProducerID() && a.FirstOffset <= b.BaseOffset()
			}
			if _, isMarker := b.Marker(); isMarker {
				aborted = slices.DeleteFunc(aborted, covers)
			} else if !slices.ContainsFunc(aborted, covers) {
				for r := range b.Records() {
					values += string(r.Value)
				}
			}
		}
	}
}

func (p *rawClient) wantCommitted(t *testing.T, topic, want string) {
	t.Helper()
	if got := p.readCommitted(t, topic); got != want {
		t.Errorf("topic %s: got %q, want %q", topic, got, want)
	}
}
