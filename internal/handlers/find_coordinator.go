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
		id, err = c.h.Cluster.Coordinator(kind, key)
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
