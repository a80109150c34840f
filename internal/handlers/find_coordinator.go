package handlers

import (
	"kaasd/internal/cluster"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// FindCoordinator (key 10, KIP-699): v0-6, flexible from v3, batched from v4. The
// address is that of the listener that received the request.
//
// Differs from Kafka: the share coordinator, which only brokers use, is INVALID_REQUEST.
func (h *Handlers) findCoordinator(c *call, req *message.FindCoordinatorRequest) (*message.FindCoordinatorResponse, error) {
	if c.mustSendAway() {
		c.reply.Close = true // after the response; see awaitCoordinator
	}
	resp := &message.FindCoordinatorResponse{}
	if c.header.Version >= 4 {
		keys, err := distinctNames(req.CoordinatorKeys)
		if err != nil {
			return nil, err
		}
		resp.Coordinators = make([]message.FindCoordinatorResponseCoordinator, len(keys))
		for i, key := range keys {
			resp.Coordinators[i] = c.coordinator(cluster.CoordinatorType(req.KeyType), key)
		}
		return resp, nil
	}
	one := c.coordinator(cluster.CoordinatorType(req.KeyType), req.Key)
	if one.ErrorCode == kafka.NoError {
		one.ErrorMessage = &noError
	}
	resp.ErrorCode, resp.ErrorMessage = one.ErrorCode, one.ErrorMessage
	resp.NodeID, resp.Host, resp.Port = one.NodeID, one.Host, one.Port
	return resp, nil
}

// noError is the message that Kafka sends on success up to v3.
var noError = "NONE"

func (c *call) coordinator(kind cluster.CoordinatorType, key string) message.FindCoordinatorResponseCoordinator {
	var id kafka.BrokerID
	err := c.checkCoordinatorKey(kind, key)
	if err == nil {
		id, err = c.awaitCoordinator(kind, key)
	}
	e, ok := c.reachable(id)
	if err == nil && !ok {
		err = kafka.Errorf(kafka.CoordinatorNotAvailable, "broker %d has no listener %s", id, c.conn.Listener.Name)
	}
	if err != nil {
		return message.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1, ErrorCode: c.code(err), ErrorMessage: errorMessage(err)}
	}
	return message.FindCoordinatorResponseCoordinator{Key: key, NodeID: int32(id), Host: e.Host, Port: e.Port, ErrorMessage: new(string)}
}

// awaitCoordinator returns the coordinator of a key, after its move if necessary.
//
// A broker without a lease names the last coordinator that it knows, even itself. When etcd is down,
// that is every broker, and KafkaJS stops a consumer for good if all of them fail or report an error.
func (c *call) awaitCoordinator(kind cluster.CoordinatorType, key string) (kafka.BrokerID, error) {
	log := c.h.Cluster.CoordinatorLog(kind, key)
	c.awaitMoves(moveAllowance, log)
	id, err := c.h.Cluster.Coordinator(kind, key)
	if err != nil && !c.h.Cluster.Serving() {
		if owners := c.h.Cluster.Assignment(log.Topic, log.Partition).Replicas; len(owners) > 0 {
			return kafka.BrokerID(owners[0]), nil
		}
	}
	return id, err
}

func (c *call) checkCoordinatorKey(kind cluster.CoordinatorType, key string) error {
	switch kind {
	case cluster.GroupCoordinator:
		return c.authorize(kafka.OpDescribe, kafka.GroupResource(key))
	case cluster.TransactionCoordinator:
		return c.authorize(kafka.OpDescribe, kafka.TransactionalIDResource(key))
	case cluster.ShareCoordinator:
		return kafka.Errorf(kafka.InvalidRequest, "this broker has no share coordinator; share groups use the group coordinator")
	}
	return kafka.Errorf(kafka.InvalidRequest, "unknown coordinator type %d", kind)
}
