package handlers

import (
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// The kinds of endpoints that DescribeCluster may ask for (KIP-919).
const (
	endpointBrokers     = 1
	endpointControllers = 2
)

// DescribeCluster (key 60, KIP-700, KIP-919): v0-2, always flexible. The
// cluster is this broker, under the address of the listener that was asked.
func (h *Handlers) describeCluster(c *call, req *message.DescribeClusterRequest) (*message.DescribeClusterResponse, error) {
	resp := &message.DescribeClusterResponse{
		EndpointType: req.EndpointType, ControllerID: -1, ClusterAuthorizedOperations: message.NoOperations,
	}
	if err := checkEndpointType(req.EndpointType); err != nil {
		resp.ErrorCode, resp.ErrorMessage = c.code(err), text(err)
		return resp, nil
	}
	resp.ClusterID, resp.ControllerID = h.Cluster.ID(), int32(h.Cluster.Controller().Leader)
	for _, id := range h.Cluster.Brokers() {
		e := c.endpoint(id)
		resp.Brokers = append(resp.Brokers, message.DescribeClusterResponseBroker{BrokerID: int32(id), Host: e.Host, Port: e.Port})
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = c.clusterOperations()
	}
	return resp, nil
}

func checkEndpointType(t int8) error {
	switch t {
	case endpointBrokers:
		return nil
	case endpointControllers:
		return kafka.Errorf(kafka.MismatchedEndpointType, "this is a broker: ask it for brokers (endpoint type 1), it has no controller endpoints")
	}
	return kafka.Errorf(kafka.UnsupportedEndpointType, "endpoint type %d is not known", t)
}
