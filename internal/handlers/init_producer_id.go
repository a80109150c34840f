package handlers

import (
	"context"
	"errors"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// InitProducerId (key 22, KIP-98, KIP-360, KIP-679): v0-5, flexible from v2. Every
// request without a transactional ID gets a new producer ID with epoch 0.
//
// Differs from Kafka: transactions are not supported. A transactional ID gets
// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, which even librdkafka does not retry.
func (h *Handlers) initProducerId(c *call, req *message.InitProducerIdRequest) (*message.InitProducerIdResponse, error) {
	id, err := h.newProducerID(c, req)
	if err != nil {
		if errors.Is(err, context.Cause(c.ctx)) {
			return nil, err
		}
		return &message.InitProducerIdResponse{ErrorCode: c.code(err), ProducerID: -1, ProducerEpoch: -1}, nil
	}
	return &message.InitProducerIdResponse{ProducerID: id}, nil
}

func (h *Handlers) newProducerID(c *call, req *message.InitProducerIdRequest) (int64, error) {
	switch {
	case req.TransactionalID != nil && *req.TransactionalID == "":
		return 0, kafka.Errorf(kafka.InvalidRequest, "the transactional ID is empty")
	case req.TransactionalID != nil:
		return 0, errNoTransactions(kafka.TransactionalIDAuthorizationFailed)
	case (req.ProducerID == -1) != (req.ProducerEpoch == -1):
		return 0, kafka.Errorf(kafka.InvalidRequest, "producer ID %d and epoch %d must both be set or both be -1", req.ProducerID, req.ProducerEpoch)
	}
	// Write permission on any topic implies IdempotentWrite (KIP-679). Check that first,
	// because authorize would log a denial.
	if !c.h.Authorizer.AuthorizeByType(c.caller(), kafka.OpWrite, kafka.ResourceTopic) {
		if err := c.authorize(kafka.OpIdempotentWrite, kafka.Cluster); err != nil {
			return 0, err
		}
	}
	defer c.addCommitWait(time.Now())
	return h.ProducerIDs.Next(c.ctx)
}
