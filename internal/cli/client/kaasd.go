package client

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Kaasd holds the settings by which a broker identifies itself as kaasd.
type Kaasd struct {
	QuotaModel  string // empty for other brokers
	HTTPAddress string // host:port; empty if the broker reports none
	// IsOther is set for a broker that is known not to be kaasd. A tenant's member cannot read QuotaModel.
	IsOther bool
	broker  int32
}

// maxIdentifyAttempts allows for failed brokers that the cluster still lists.
const maxIdentifyAttempts = 3

// Identify reads the configuration of one broker. The result is empty if that fails.
func (c *Cluster) Identify(ctx context.Context) Kaasd {
	listCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	brokers, _ := c.admin().ListBrokers(listCtx)
	brokers = slices.DeleteFunc(brokers, func(b kadm.BrokerDetail) bool { return c.Pinned != nil && b.NodeID != *c.Pinned })
	for _, broker := range brokers[:min(len(brokers), maxIdentifyAttempts)] {
		if k, err := c.identify(ctx, broker); err == nil {
			return k
		}
	}
	return Kaasd{}
}

func (c *Cluster) identify(ctx context.Context, broker kadm.BrokerDetail) (k Kaasd, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resources, err := c.admin().DescribeBrokerConfigs(ctx, broker.NodeID)
	if err != nil || len(resources) == 0 {
		return k, err
	}
	for _, config := range resources[0].Configs {
		switch config.Key {
		case "quota.model":
			k.QuotaModel, k.broker = config.MaybeValue(), broker.NodeID
		case "http.listen":
			if _, port, err := net.SplitHostPort(config.MaybeValue()); err == nil {
				k.HTTPAddress = net.JoinHostPort(broker.Host, port)
			}
		}
	}
	isOurs := func(config kadm.Config) bool { return strings.HasPrefix(config.Key, "kaasd.") }
	k.IsOther = k.QuotaModel == "" && len(resources[0].Configs) > 0 && !slices.ContainsFunc(resources[0].Configs, isOurs)
	return k, nil
}
