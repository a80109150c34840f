package handlers

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
)

// chargeMutation charges controller_mutation_rate for partitions to create or delete
// (KIP-599). Call it after all other checks of the topic. Strict API versions reject a
// client in debt without charging it; older versions succeed and throttle it.
//
// A failed commit is not refunded, so retries against a full disk are rate-limited too.
func (c *call) chargeMutation(topic string, partitions int32) error {
	throttle, ok := c.chargeTopicOnce(topic, partitions, c.header.Version >= strictMutation[c.header.Key])
	c.throttle = bucket.Larger(throttle, c.throttle)
	if !ok {
		c.mustRepeat = true
		return errMutationRate
	}
	return nil
}

// strictMutation is the first version of each API that rejects a client in debt.
var strictMutation = map[kafka.APIKey]int16{kafka.KeyCreateTopics: 6, kafka.KeyDeleteTopics: 5, kafka.KeyCreatePartitions: 3}

// errMutationRate has no message, because clients retry automatically.
var errMutationRate = kafka.Errorf(kafka.ThrottlingQuotaExceeded, "")

// chargeTopicOnce charges the mutation quota for a topic. If the metadata plan
// runs again, it repeats the first decision without another charge.
func (c *call) chargeTopicOnce(topic string, partitions int32, strict bool) (throttle bucket.Throttle, ok bool) {
	if ok, charged := c.mutations[topic]; charged {
		return bucket.Throttle{}, ok
	}
	if c.mutations == nil {
		c.mutations = map[string]bool{}
	}
	throttle, ok = c.quotas().Mutate(int(partitions), strict, time.Now())
	c.mutations[topic] = ok
	return throttle, ok
}
