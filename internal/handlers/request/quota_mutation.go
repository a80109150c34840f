package request

import (
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
)

// ChargeMutation charges controller_mutation_rate for partitions to create or delete
// (KIP-599). Call it after all other checks of the topic. Strict API versions reject a
// client in debt without charging it; older versions succeed and throttle it.
//
// A failed commit is not refunded, so retries against a full disk are rate-limited too.
func (c *Call) ChargeMutation(topic string, partitions int32) error {
	throttle, ok := c.ChargeTopicOnce(topic, partitions, c.Header.Version >= strictMutation[c.Header.Key])
	c.throttle = bucket.Larger(throttle, c.throttle)
	if !ok {
		c.mustRepeat = true
		return errMutationRate
	}
	return nil
}

// errMutationRate has no message, because clients retry automatically.
var errMutationRate = kafka.Errorf(kafka.ThrottlingQuotaExceeded, "")

// ChargeTopicOnce charges the mutation quota for a topic. If the metadata plan
// runs again, it repeats the first decision without another charge.
func (c *Call) ChargeTopicOnce(topic string, partitions int32, strict bool) (throttle bucket.Throttle, ok bool) {
	if ok, charged := c.mutations[topic]; charged {
		return bucket.Throttle{}, ok
	}
	if c.mutations == nil {
		c.mutations = map[string]bool{}
	}
	throttle, ok = c.Quotas().Mutate(int(partitions), strict, time.Now())
	c.mutations[topic] = ok
	return throttle, ok
}

// strictMutation is the first version of each API that rejects a client in debt.
var strictMutation = map[kafka.APIKey]int16{kafka.KeyCreateTopics: 6, kafka.KeyDeleteTopics: 5, kafka.KeyCreatePartitions: 3}
