package cluster

import (
	"fmt"

	"kaasd/internal/kafka"
)

// NoBroker stands for the absence of a broker, as in the protocol.
const NoBroker kafka.BrokerID = -1

// LogID identifies a partition or one of a coordinator's logs.
type LogID struct {
	Topic     kafka.TopicID
	Partition int32
}

// String returns the topic ID and the partition, separated by a slash.
func (l LogID) String() string { return fmt.Sprintf("%s/%d", l.Topic, l.Partition) }

// Move is a reassignment in progress.
type Move struct {
	Log      LogID
	From, To kafka.BrokerID
}
