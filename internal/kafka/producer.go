package kafka

import "math"

// DeleteTransactionalIDTimeout is the transaction timeout with which InitProducerId asks
// kaasd to delete a stored tenant's transactional ID. Kafka rejects it as invalid.
const DeleteTransactionalIDTimeout = math.MinInt32

// Producer is a producer ID with one of its epochs (KIP-98).
type Producer struct {
	ID    int64
	Epoch int16
}

// NoProducer is the protocol's value for an absent producer.
var NoProducer = Producer{ID: -1, Epoch: -1}
