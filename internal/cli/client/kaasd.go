package client

import (
	"context"
	"net"
)

// Kaasd holds the settings by which a broker identifies itself as kaasd.
type Kaasd struct {
	QuotaModel  string // empty for other brokers
	HTTPAddress string // host:port; empty if the broker reports none
}

// Identify reads the configuration of one broker. The result is empty if that fails.
func (c *Cluster) Identify(ctx context.Context) (k Kaasd) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	brokers, err := c.admin().ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return k
	}
	resources, err := c.admin().DescribeBrokerConfigs(ctx, brokers[0].NodeID)
	if err != nil || len(resources) == 0 {
		return k
	}
	for _, config := range resources[0].Configs {
		switch config.Key {
		case "quota.model":
			k.QuotaModel = config.MaybeValue()
		case "http.listen":
			if _, port, err := net.SplitHostPort(config.MaybeValue()); err == nil {
				k.HTTPAddress = net.JoinHostPort(brokers[0].Host, port)
			}
		}
	}
	return k
}
