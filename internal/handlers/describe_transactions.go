package handlers

import (
	"maps"
	"slices"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

// DescribeTransactions (key 65, KIP-664): v0, always flexible. Topics that the client
// may not describe are left out.
//
// Differs from Kafka: groups are not listed as partitions of __consumer_offsets.
func (h *Handlers) describeTransactions(c *call, req *message.DescribeTransactionsRequest) (*message.DescribeTransactionsResponse, error) {
	ids, err := distinctNames(req.TransactionalIDs)
	if err != nil {
		return nil, err
	}
	if err := c.reserve(len(ids)*bytesPerTransaction, smallResponse); err != nil {
		return nil, err
	}
	resp := &message.DescribeTransactionsResponse{TransactionStates: make([]message.DescribeTransactionsState, len(ids))}
	c.forEach(len(ids), func(i int) {
		state, err := c.describeTransaction(ids[i])
		state.TransactionalID, state.ErrorCode = ids[i], c.code(err)
		resp.TransactionStates[i] = state
	})
	return resp, nil
}

func (c *call) describeTransaction(id string) (state message.DescribeTransactionsState, err error) {
	if err := c.authorize(kafka.OpDescribe, kafka.TransactionalIDResource(id)); err != nil {
		return state, err
	}
	var d txn.Description
	var participants []txn.Participant
	c.awaitCommit(func() { d, participants, err = c.h.Transactions.For(id).Describe(id) })
	if err != nil {
		return state, err
	}
	return message.DescribeTransactionsState{
		State: d.Status.String(), TimeoutMs: d.TimeoutMs, StartTimestamp: d.StartedAt,
		ProducerID: d.Producer.ID, ProducerEpoch: d.Producer.Epoch, Topics: c.describeParticipants(participants),
	}, nil
}

func (c *call) describeParticipants(participants []txn.Participant) (topics []message.DescribeTransactionsTopic) {
	byName := map[string][]int32{}
	for _, p := range participants {
		if t, ok := c.image.TopicByID(p.Topic); ok {
			byName[t.Name] = append(byName[t.Name], p.Partition)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if c.isAuthorized(kafka.OpDescribe, kafka.TopicResource(name)) {
			slices.Sort(byName[name])
			topics = append(topics, message.DescribeTransactionsTopic{Topic: name, Partitions: slices.Compact(byName[name])})
		}
	}
	return topics
}
