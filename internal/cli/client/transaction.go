package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/kafka"
)

// TransactionalID is an entry in the list of transactional IDs.
type TransactionalID struct {
	ID    string `json:"id"`
	State string `json:"state"` // of its latest transaction
}

// TransactionalIDs returns the IDs that the client may describe, sorted.
func (c *Cluster) TransactionalIDs(ctx context.Context) ([]TransactionalID, error) {
	listed, err := c.admin().ListTransactions(ctx, nil, nil)
	var ids []TransactionalID
	for _, t := range listed.Sorted() {
		ids = append(ids, TransactionalID{t.TxnID, t.State})
	}
	return ids, c.RequestError("the request to list transactions", err)
}

// OpenTransaction names the transaction at p.Stable, as far as the client may see it.
func (c *Cluster) OpenTransaction(ctx context.Context, p Partition) string {
	var set kadm.TopicsSet
	set.Add(p.Topic, p.Index)
	described, _ := c.admin().DescribeProducers(ctx, set) // the name is only a help
	for _, producer := range described.SortedProducers() {
		if producer.CurrentTxnStartOffset != p.Stable {
			continue
		}
		listed, _ := c.admin().ListTransactions(ctx, []int64{producer.ProducerID}, nil)
		if ids := listed.TransactionalIDs(); len(ids) > 0 {
			return fmt.Sprintf("the transaction of %q", ids[0])
		}
		return fmt.Sprint("the transaction of producer ", producer.ProducerID)
	}
	return "a transaction"
}

// DeleteTransactionalID aborts the ID's open transaction and makes the broker forget the
// ID. Only kaasd supports it, and only for the IDs of a stored tenant.
func (c *Cluster) DeleteTransactionalID(ctx context.Context, id string) error {
	request := "the deletion of transactional ID " + id
	req := kmsg.NewInitProducerIDRequest()
	req.TransactionalID = &id
	req.TransactionTimeoutMillis = kafka.DeleteTransactionalIDTimeout
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return c.RequestError(request, err)
	}
	return c.responseError(request, resp.ErrorCode, nil)
}
