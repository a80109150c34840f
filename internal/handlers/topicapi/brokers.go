package topicapi

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
)

// listedBrokers returns the live brokers that the client can reach. If there are none, as before
// the only broker has registered, it returns this one: some clients never ask again after an empty list.
func listedBrokers(c *request.Call) []message.MetadataResponseBroker {
	var brokers []message.MetadataResponseBroker
	add := func(id kafka.BrokerID) {
		if e, ok := c.Reachable(id); ok {
			brokers = append(brokers, message.MetadataResponseBroker{NodeID: int32(id), Host: e.Host, Port: e.Port, Rack: c.Broker.Rack(id)})
		}
	}
	for _, id := range c.Broker.Cluster.Brokers() {
		add(id)
	}
	if len(brokers) == 0 {
		add(c.Broker.Cluster.Self())
	}
	return brokers
}

// advertisedController returns the broker to advertise as the controller. Every broker serves
// admin requests, so this one stands in if the client cannot reach the real one.
func advertisedController(c *request.Call) kafka.BrokerID {
	id := c.Broker.Cluster.Controller().Leader
	if _, ok := c.Reachable(id); ok {
		return id
	}
	return c.Broker.Cluster.Self()
}
