package txnapi

import (
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// fencedSince adapts err to an API that has PRODUCER_FENCED from the given version.
func fencedSince(c *request.Call, version int16, err error) error {
	if c.Header.Version >= version {
		return err
	}
	return request.Recode(err, kafka.ProducerFenced, kafka.InvalidProducerEpoch)
}
