package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// BrokerIDs returns the live brokers in ascending order.
func (c *Cluster) BrokerIDs(ctx context.Context) ([]int32, error) {
	brokers, err := c.admin().ListBrokers(ctx)
	return brokers.NodeIDs(), c.RequestError("the metadata request", err)
}

// Pin returns a Cluster whose quota requests and Identify go to one broker. It shares
// the connections of c, and only c must be closed.
func (c *Cluster) Pin(id int32) *Cluster {
	return &Cluster{Client: c.Client, Address: fmt.Sprint("broker ", id), Pinned: &id}
}

func (c *Cluster) quotaRequestor() kmsg.Requestor {
	if c.Pinned != nil {
		return c.Broker(int(*c.Pinned))
	}
	return c.Client
}
