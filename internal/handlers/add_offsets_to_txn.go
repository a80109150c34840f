package handlers

import (
	"time"

	"kaasd/internal/codec/message"
	"kaasd/internal/txn"
)

// AddOffsetsToTxn (key 25, KIP-98): v0-4, flexible from v3.
func (h *Handlers) addOffsetsToTxn(c *call, req *message.AddOffsetsToTxnRequest) (*message.AddOffsetsToTxnResponse, error) {
	err := c.authorizeTxnGroup(req.TransactionalID, req.GroupID)
	if err == nil {
		defer c.addCommitWait(time.Now())
		err = c.joinLocalTxn(newTxnWriter(req.TransactionalID, req.ProducerID, req.ProducerEpoch), true, txn.Participant{Group: req.GroupID})[0]
	}
	return &message.AddOffsetsToTxnResponse{ErrorCode: c.code(c.fencedSince(2, err))}, nil
}

// authorizeTxnGroup checks the permissions for committing offsets in a transaction.
func (c *call) authorizeTxnGroup(transactionalID, group string) error {
	if err := c.authorizeTxn(transactionalID); err != nil {
		return err
	}
	return c.authorizeGroupRead(group)
}
