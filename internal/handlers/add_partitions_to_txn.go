package handlers

import (
	"cmp"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/partition"
	"kaasd/internal/txn"
)

var errNotAttempted = kafka.Errorf(kafka.OperationNotAttempted, "another partition of the request was rejected")

// AddPartitionsToTxn (key 24, KIP-98, KIP-890): v0-5, flexible from v3. Either all
// partitions of a transaction are added or none. From v4 the request is batched and
// requires ClusterAction instead of the producer's permissions.
func (h *Handlers) addPartitionsToTxn(c *call, req *message.AddPartitionsToTxnRequest) (resp *message.AddPartitionsToTxnResponse, err error) {
	resp = &message.AddPartitionsToTxnResponse{}
	if c.header.Version < 4 {
		resp.Topics, err = c.addPartitions(message.AddPartitionsToTxnTransaction{
			TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, Topics: req.Topics,
		}, c.authorizeTxn(req.TransactionalID))
		return resp, err
	}
	if resp.ErrorCode = c.code(c.authorize(kafka.OpClusterAction, kafka.Cluster)); resp.ErrorCode != kafka.NoError {
		return resp, nil
	}
	for _, t := range req.Transactions {
		topics, err := c.addPartitions(t, nil)
		if err != nil {
			return nil, err
		}
		resp.Transactions = append(resp.Transactions, message.AddPartitionsToTxnResult{TransactionalID: t.TransactionalID, Topics: topics})
	}
	return resp, nil
}

var txnTopics = topicList[message.AddPartitionsToTxnTopic, int32, string]{
	name:       func(t *message.AddPartitionsToTxnTopic) string { return t.Name },
	partitions: func(t *message.AddPartitionsToTxnTopic) *[]int32 { return &t.Partitions },
	index:      plainIndex,
}

// addPartitions handles one transaction. If denied is set, all partitions fail with it.
func (c *call) addPartitions(t message.AddPartitionsToTxnTransaction, denied error) ([]message.AddPartitionsToTxnTopicResult, error) {
	topics, err := txnTopics.distinct(t.Topics)
	if err != nil {
		return nil, err
	}
	participants, errs := c.txnPartitions(topics, denied)
	if cmp.Or(errs...) != nil {
		failRemaining(errs, errNotAttempted)
	} else {
		start := time.Now()
		errs = c.joinLocalTxn(newTxnWriter(t.TransactionalID, t.ProducerID, t.ProducerEpoch), !t.VerifyOnly, participants...)
		c.addCommitWait(start)
	}
	results := make([]message.AddPartitionsToTxnTopicResult, len(topics))
	for i, topic := range topics {
		results[i].Name = topic.Name
		for j, index := range topic.Partitions {
			code := c.code(c.fencedSince(2, errs[j]))
			results[i].Partitions = append(results[i].Partitions, message.AddPartitionsToTxnPartitionResult{PartitionIndex: index, ErrorCode: code})
		}
		errs = errs[len(topic.Partitions):]
	}
	return results, nil
}

// txnPartitions returns the valid partitions, and an error or nil for every partition.
func (c *call) txnPartitions(topics []message.AddPartitionsToTxnTopic, denied error) (participants []txn.Participant, errs []error) {
	for _, requested := range topics {
		var t *metadata.Topic
		topicErr := denied
		if denied == nil {
			t, topicErr = c.txnTopic(requested.Name)
		}
		for _, index := range requested.Partitions {
			err := topicErr
			if err == nil {
				err = partition.CheckIndex(t, index)
			}
			if errs = append(errs, err); err == nil {
				participants = append(participants, txn.Participant{Topic: t.ID, Partition: index})
			}
		}
	}
	return participants, errs
}

func (c *call) txnTopic(name string) (*metadata.Topic, error) {
	switch {
	case c.header.Version >= 4:
		return c.anyTopic(name)
	case kafka.IsInternalTopic(name):
		return nil, kafka.Errorf(kafka.TopicAuthorizationFailed, "internal topic %q cannot be part of a transaction", name)
	}
	return c.topic(name, kafka.TopicID{}, false, kafka.OpWrite)
}

// anyTopic looks up a topic for a client that is authorized on the whole cluster.
func (c *call) anyTopic(name string) (*metadata.Topic, error) {
	if t, ok := c.image.Topic(name); ok {
		return t, nil
	}
	if c.catchUp() {
		return c.anyTopic(name)
	}
	return nil, errUnknownTopic
}
