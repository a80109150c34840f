package client

import (
	"cmp"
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
	return &Cluster{Client: c.Client, Address: fmt.Sprint("broker ", id), Pinned: &id, throttles: c.throttles}
}

// Via returns a Cluster whose quota requests go to the broker that identified itself as k,
// if any. Unlike with Pin, that broker stands for all.
func (c *Cluster) Via(k Kaasd) *Cluster {
	if k.QuotaModel == "" {
		return c
	}
	routed := *c
	routed.via = &k.broker
	return &routed
}

func (c *Cluster) quotaRequestor() kmsg.Requestor {
	if id := cmp.Or(c.Pinned, c.via); id != nil {
		return c.Broker(int(*id))
	}
	return c.Client
}
