package kafka

import "strconv"

// ResourceType is the type of an ACL resource, numbered as in the protocol (KIP-11,
// KIP-290).
type ResourceType int8

// The resource types. ResourceAny is valid only in filters.
const (
	ResourceUnknown         ResourceType = 0
	ResourceAny             ResourceType = 1
	ResourceTopic           ResourceType = 2
	ResourceGroup           ResourceType = 3
	ResourceCluster         ResourceType = 4
	ResourceTransactionalID ResourceType = 5
	ResourceDelegationToken ResourceType = 6
	ResourceUser            ResourceType = 7
)

var resourceTypeNames = []string{"UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}

// String returns Kafka's name for the type, or its number.
func (t ResourceType) String() string { return nameOf(resourceTypeNames, int(t)) }

// Operation is an ACL operation, numbered as in the protocol.
type Operation int8

// The operations. OpAny is valid only in filters.
const (
	OpUnknown         Operation = 0
	OpAny             Operation = 1
	OpAll             Operation = 2
	OpRead            Operation = 3
	OpWrite           Operation = 4
	OpCreate          Operation = 5
	OpDelete          Operation = 6
	OpAlter           Operation = 7
	OpDescribe        Operation = 8
	OpClusterAction   Operation = 9
	OpDescribeConfigs Operation = 10
	OpAlterConfigs    Operation = 11
	OpIdempotentWrite Operation = 12
	OpCreateTokens    Operation = 13
	OpDescribeTokens  Operation = 14
	OpTwoPhaseCommit  Operation = 15
)

var operationNames = []string{"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
	"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"}

// String returns Kafka's name for the operation, or its number.
func (o Operation) String() string { return nameOf(operationNames, int(o)) }

// Resource is the target of an authorization check.
type Resource struct {
	Type ResourceType
	Name string // raw bytes, not necessarily UTF-8
}

// Cluster is the single resource of type ResourceCluster.
var Cluster = Resource{Type: ResourceCluster, Name: "kafka-cluster"}

// TopicResource returns the resource of a topic.
func TopicResource(name string) Resource { return Resource{Type: ResourceTopic, Name: name} }

// GroupResource returns the resource of a group.
func GroupResource(name string) Resource { return Resource{Type: ResourceGroup, Name: name} }

// TransactionalIDResource returns the resource of a transactional ID.
func TransactionalIDResource(id string) Resource {
	return Resource{Type: ResourceTransactionalID, Name: id}
}

// String returns Kafka's notation, such as TOPIC:orders.
func (r Resource) String() string { return r.Type.String() + ":" + r.Name }

func nameOf(names []string, i int) string {
	if i < 0 || i >= len(names) {
		return strconv.Itoa(i)
	}
	return names[i]
}
