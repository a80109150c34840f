package handlers

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// InitProducerId (key 22, KIP-98, KIP-360, KIP-679): v0-5, flexible from v2. Every
// request without a transactional ID gets a new producer ID with epoch 0.
//
// Differs from Kafka: a request that finds a transaction open aborts it and succeeds
// (Kafka: CONCURRENT_TRANSACTIONS until the abort is complete). With
// kafka.DeleteTransactionalIDTimeout, it deletes a stored tenant's transactional ID.
func (h *Handlers) initProducerId(c *call, req *message.InitProducerIdRequest) (*message.InitProducerIdResponse, error) {
	p, err := h.initProducer(c, req)
	if err != nil {
		if errors.Is(err, context.Cause(c.ctx)) {
			return nil, err
		}
		// Older producers treat a timeout as fatal, so Kafka also reports it this way.
		p, err = kafka.NoProducer, recode(err, kafka.RequestTimedOut, kafka.CoordinatorLoadInProgress)
	}
	return &message.InitProducerIdResponse{ErrorCode: c.code(c.fencedSince(4, err)), ProducerID: p.ID, ProducerEpoch: p.Epoch}, nil
}

func (h *Handlers) initProducer(c *call, req *message.InitProducerIdRequest) (p kafka.Producer, err error) {
	if err := c.authorizeProducer(req.TransactionalID); err != nil {
		return p, err
	}
	if (req.ProducerID == -1) != (req.ProducerEpoch == -1) {
		return p, kafka.Errorf(kafka.InvalidRequest, "producer ID %d and epoch %d must both be set or both be -1", req.ProducerID, req.ProducerEpoch)
	}
	defer c.addCommitWait(time.Now())
	if req.TransactionalID == nil {
		p.ID, err = h.ProducerIDs.Next(c.ctx)
		return p, err
	}
	if req.TransactionTimeoutMs == kafka.DeleteTransactionalIDTimeout && c.image.Tenants().OfName(*req.TransactionalID) != nil {
		return kafka.NoProducer, c.deleteTransactionalID(*req.TransactionalID)
	}
	from := kafka.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}
	return h.Transactions.For(*req.TransactionalID).Init(c.ctx, c.now, *req.TransactionalID, from, req.TransactionTimeoutMs, c.owner())
}

// deleteTransactionalID serves kaasd tenant delete. Kafka has no request for it, and the ID would
// otherwise stay for transactional.id.expiration.ms.
func (c *call) deleteTransactionalID(id string) error {
	if err := c.authorize(kafka.OpAlter, kafka.Cluster); err != nil {
		return err
	}
	if err := c.h.Transactions.For(id).Delete(c.ctx, c.now, id); err != nil {
		return err
	}
	c.h.audit.Info("transactional ID deleted", append(c.logFields(), zap.String("transactional_id", kafka.TruncateName(id)))...)
	return nil
}

func (c *call) authorizeProducer(transactionalID *string) error {
	if transactionalID != nil {
		return c.authorizeTxn(*transactionalID)
	}
	// Write permission on any topic implies IdempotentWrite (KIP-679). Check that first,
	// because authorize would log a denial.
	if c.h.Authorizer.AuthorizeByType(c.caller(), kafka.OpWrite, kafka.ResourceTopic) {
		return nil
	}
	return c.authorize(kafka.OpIdempotentWrite, kafka.Cluster)
}
