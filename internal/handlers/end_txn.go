package handlers

import (
	"errors"
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/txn"
)

var errAbandonedEndTxn = errors.New("the client disconnected before its request was read")

// EndTxn (key 26, KIP-98, KIP-890): v0-5, flexible from v3. v5 raises the producer epoch.
//
// Differs from Kafka:
//   - The response follows the markers, so the next transaction can begin at once.
//   - Up to v4, a request whose client has disconnected is dropped. The client has
//     probably retried it, and it could end the next transaction (KAFKA-17754).
func (h *Handlers) endTxn(c *call, req *message.EndTxnRequest) (*message.EndTxnResponse, error) {
	r := txn.EndRequest{Producer: kafka.Producer{ID: req.ProducerID, Epoch: req.ProducerEpoch}, Commit: req.Commit, BumpEpoch: c.header.Version >= 5}
	if !r.BumpEpoch && c.request.PeerGone() {
		return nil, errAbandonedEndTxn
	}
	next, err := kafka.NoProducer, c.authorizeTxn(req.TransactionalID)
	if err == nil {
		defer c.addCommitWait(time.Now())
		next, err = h.Transactions.For(req.TransactionalID).End(c.ctx, c.now, req.TransactionalID, r)
	}
	return &message.EndTxnResponse{ErrorCode: c.code(c.fencedSince(2, err)), ProducerID: next.ID, ProducerEpoch: next.Epoch}, nil
}
