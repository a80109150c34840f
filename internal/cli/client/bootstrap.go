package client

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file keeps a list of bootstrap servers working when some of them are gone.

const (
	// maxBootstrapServers is the length up to which withOtherBrokers extends a list.
	maxBootstrapServers = 5
	// headStart is how long a bootstrap server may take before the next one is asked too.
	headStart = 500 * time.Millisecond
)

// withOtherBrokers extends a list that names one of the brokers. The address of a Service or load
// balancer already stands for all of them, and may be the only one that outlasts a broker.
func withOtherBrokers(bootstrap string, brokers []string) string {
	list := strings.Split(bootstrap, ",")
	isListed := func(broker string) bool {
		return slices.ContainsFunc(list, func(address string) bool { return sameAddress(address, broker) })
	}
	if !slices.ContainsFunc(brokers, isListed) {
		return bootstrap
	}
	for _, broker := range brokers {
		if len(list) < maxBootstrapServers && !isListed(broker) {
			list = append(list, broker)
		}
	}
	return strings.Join(list, ",")
}

// sameAddress resolves no name but localhost, because that of a Service can resolve to a broker.
func sameAddress(a, b string) bool {
	normalize := func(address string) string {
		host, port, _ := net.SplitHostPort(strings.ToLower(address))
		if host == "127.0.0.1" || host == "::1" {
			host = "localhost"
		}
		return net.JoinHostPort(strings.TrimSuffix(host, "."), port)
	}
	return normalize(a) == normalize(b)
}

// ping is Ping that does not wait for a bootstrap server whose machine is gone. It keeps only the one
// that responds, because kgo would send later requests to the others too. The metadata names the rest.
func (c *Cluster) ping(ctx context.Context) error {
	if len(c.SeedBrokers()) > 1 {
		address, err := c.firstResponder(ctx)
		if err != nil {
			return err
		}
		if err := c.UpdateSeedBrokers(address); err != nil {
			return err
		}
	}
	return c.Ping(ctx)
}

// firstResponder asks the bootstrap servers in order. If all fail, it prefers the error of one that is up.
func (c *Cluster) firstResponder(ctx context.Context) (address string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		address string
		err     error
	}
	seeds, addresses := c.SeedBrokers(), strings.Split(c.Address, ",")
	results := make(chan result, len(seeds))
	for asked, failed := 0, 0; failed < len(seeds); {
		if asked < len(seeds) {
			seed, address := seeds[asked], addresses[asked]
			asked++
			go func() {
				_, err := seed.Request(ctx, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
				results <- result{address, err}
			}()
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.address, nil
			}
			failed++
			if err == nil || !isDown(r.err) {
				err = r.err
			}
		case <-time.After(headStart):
		}
	}
	return "", err
}
