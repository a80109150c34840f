package kafka

import "math"

// DeleteTransactionalIDTimeout is the transaction timeout with which InitProducerId asks
// kaasd to delete a stored tenant's transactional ID. Kafka rejects it as invalid.
const DeleteTransactionalIDTimeout = math.MinInt32

// KeepOffsetsTag is kaasd's own tagged field, a boolean. In a partition of Produce, it stores the batch
// at its base offset or not at all, and allows gaps. ApiVersions returns it to a client that sends it.
// Kafka numbers its tags from 0, and ignores this one.
const KeepOffsetsTag = 0x6b61

// Producer is a producer ID with one of its epochs (KIP-98).
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer is the protocol's value for an absent producer.
var NoProducer = Producer{ID: -1, Epoch: -1}
