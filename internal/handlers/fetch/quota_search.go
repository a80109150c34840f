package fetch

import (
	"fmt"
	"slices"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/partition"
)

// admitToSearch waits until the client's earlier lookups by time are no longer in debt. Other
// lookups read no records, and never wait.
func admitToSearch(c *request.Call, topics []message.ListOffsetsTopic) error {
	var names []string
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, isSearch) && c.IsAuthorized(kafka.OpDescribe, kafka.TopicResource(t.Name)) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if m := c.Quotas().BeginSearch(names, time.Now()); m != nil {
		if err := c.AwaitQuota(m); err != nil {
			return fmt.Errorf("wait for a fetch limit: %w", err)
		}
	}
	return nil
}

// isSearch reports whether a lookup may read records.
func isSearch(p message.ListOffsetsPartition) bool {
	return p.Timestamp >= 0 || p.Timestamp == partition.MaxTimestamp
}

// chargeSearch charges the batches that a lookup by time has read.
func chargeSearch(c *request.Call, topic string, bytes int) {
	c.AddThrottle(c.Quotas().ChargeSearch(topic, bytes, time.Now()))
}
