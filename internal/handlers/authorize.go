package handlers

import "kaasd/internal/kafka"

// supportedOperations lists the ACL operations that Kafka defines for each resource
// type.
var supportedOperations = map[kafka.ResourceType][]kafka.Operation{
	kafka.ResourceCluster: {kafka.OpCreate, kafka.OpAlter, kafka.OpDescribe, kafka.OpClusterAction, kafka.OpDescribeConfigs,
		kafka.OpAlterConfigs, kafka.OpIdempotentWrite},
	kafka.ResourceTopic: {kafka.OpRead, kafka.OpWrite, kafka.OpCreate, kafka.OpDelete, kafka.OpAlter, kafka.OpDescribe,
		kafka.OpDescribeConfigs, kafka.OpAlterConfigs},
	kafka.ResourceGroup: {kafka.OpRead, kafka.OpDelete, kafka.OpDescribe, kafka.OpDescribeConfigs, kafka.OpAlterConfigs},
}

// clusterOperations returns the client's authorized operations on the cluster, or 0
// without the Describe permission.
func (c *call) clusterOperations() int32 {
	if !c.isAuthorized(kafka.OpDescribe, kafka.Cluster) {
		return 0
	}
	return c.operations(kafka.Cluster)
}

// operations returns the client's authorized operations on r as a bit set (KIP-430).
func (c *call) operations(r kafka.Resource) int32 {
	var bits int32
	for _, op := range supportedOperations[r.Type] {
		if c.isAuthorized(op, r) {
			bits |= 1 << op
		}
	}
	return bits
}
