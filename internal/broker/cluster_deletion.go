//go:build !nocluster

package broker

import (
	"context"

	"kaasd/internal/cluster/peercheck"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

// addDeletionSettings adds those that are not Kafka properties.
func (c *clusterBackend) addDeletionSettings(properties map[string]string) {
	properties[metadata.GCDelay] = c.b.cfg.Cluster.GCDelay.String()
	properties[metadata.GCScanInterval] = c.b.cfg.Cluster.GCScanInterval.String()
}

// followDeletionSettings gives the store the cluster's values instead of this broker's.
func (c *clusterBackend) followDeletionSettings() {
	apply := func(_, image *metadata.Image) {
		c.store.ConfigureExpiry(image.ProducerExpiry(), image.GCDuration(metadata.GCDelay))
	}
	apply(nil, c.b.metadata.Image())
	c.b.metadata.Subscribe(apply)
}

func (c *clusterBackend) deletionSubjects() []peercheck.Subject {
	var subjects []peercheck.Subject
	for _, name := range metadata.DeletionSettings() {
		subjects = append(subjects, peercheck.Subject{
			Name: name, Advice: "the value that deletes least applies until all brokers, including stopped ones, have the same",
			Differing: func() []kafka.BrokerID { return c.b.metadata.Image().DifferingBrokers(name) },
		})
	}
	return subjects
}

func (c *clusterBackend) runDeletionSettings(ctx context.Context) error {
	c.b.metadata.MaintainDeletionSettings(ctx, func() []kafka.BrokerID {
		if !c.member.Serving() {
			return nil
		}
		return c.member.Brokers()
	})
	return nil
}
