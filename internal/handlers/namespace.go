package handlers

import (
	"errors"
	"strings"

	"kaasd/internal/auth"
	"kaasd/internal/codec"
	"kaasd/internal/group/offsetstopic"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/tenant/namespace"
)

// This file holds what a namespace changes in a request. Three things keep a member inside:
//
//  1. The codec translates the names in requests and responses; see package namespace.
//  2. isAuthorized denies everything outside, whatever the ACLs say. That filters all listings,
//     and refuses what needs a permission on the cluster.
//  3. topics finds no foreign topic, so its ID is unknown.
//
// The only exception is an imported topic that its owner has granted; see imports.go.

// namespaceRule says how an API behaves in a namespace.
type namespaceRule uint8

const (
	noRule namespaceRule = iota // the connection is closed
	// nameless APIs have no name of a topic, group or transactional ID, and concern only the
	// client itself, its tenant's users, or the brokers' addresses and features.
	nameless
	// translated APIs authorize each name that they use or return.
	translated
	// clusterWide APIs need a permission on the cluster, which no member has.
	clusterWide
)

// namespaceRules must list every API of the table. Before you add one, mark its names in package
// message, and check how it finds topics by ID.
var namespaceRules = byKey(map[namespaceRule][]kafka.APIKey{
	nameless: {
		kafka.KeyApiVersions, kafka.KeySASLHandshake, kafka.KeySASLAuthenticate, kafka.KeyDescribeCluster,
		kafka.KeyDescribeClientQuotas, kafka.KeyAlterClientQuotas,
		kafka.KeyDescribeUserScramCredentials, kafka.KeyAlterUserScramCredentials,
		kafka.KeyCreateDelegationToken, kafka.KeyRenewDelegationToken, kafka.KeyExpireDelegationToken, kafka.KeyDescribeDelegationToken,
	},
	translated: {
		kafka.KeyProduce, kafka.KeyFetch, kafka.KeyListOffsets, kafka.KeyOffsetForLeaderEpoch, kafka.KeyDescribeProducers,
		kafka.KeyMetadata, kafka.KeyDescribeTopicPartitions, kafka.KeyDescribeLogDirs, kafka.KeyListPartitionReassignments,
		kafka.KeyCreateTopics, kafka.KeyDeleteTopics, kafka.KeyCreatePartitions, kafka.KeyDeleteRecords,
		kafka.KeyDescribeConfigs, kafka.KeyAlterConfigs, kafka.KeyIncrementalAlterConfigs, kafka.KeyListConfigResources,
		kafka.KeyDescribeAcls, kafka.KeyCreateAcls, kafka.KeyDeleteAcls,
		kafka.KeyFindCoordinator, kafka.KeyListGroups, kafka.KeyDescribeGroups, kafka.KeyDeleteGroups,
		kafka.KeyJoinGroup, kafka.KeySyncGroup, kafka.KeyHeartbeat, kafka.KeyLeaveGroup,
		kafka.KeyOffsetCommit, kafka.KeyOffsetFetch, kafka.KeyOffsetDelete,
		kafka.KeyConsumerGroupHeartbeat, kafka.KeyConsumerGroupDescribe,
		kafka.KeyShareGroupHeartbeat, kafka.KeyShareGroupDescribe, kafka.KeyShareFetch, kafka.KeyShareAcknowledge,
		kafka.KeyDescribeShareGroupOffsets, kafka.KeyAlterShareGroupOffsets, kafka.KeyDeleteShareGroupOffsets,
		kafka.KeyStreamsGroupHeartbeat, kafka.KeyStreamsGroupDescribe, kafka.KeyStreamsGroupTopologyDescriptionUpdate,
		kafka.KeyInitProducerID, kafka.KeyAddPartitionsToTxn, kafka.KeyAddOffsetsToTxn, kafka.KeyTxnOffsetCommit, kafka.KeyEndTxn,
		kafka.KeyDescribeTransactions, kafka.KeyListTransactions,
		kafka.KeyDescribeQuorum,
	},
	clusterWide: {
		kafka.KeyWriteTxnMarkers, kafka.KeyAlterReplicaLogDirs, kafka.KeyElectLeaders, kafka.KeyAlterPartitionReassignments,
		kafka.KeyUpdateFeatures,
	},
})

// emptyGroupErrors lists the APIs that reject the empty group ID. With a prefix it is no longer
// empty, so the coordinator cannot.
var emptyGroupErrors = byKey(map[kafka.Code][]kafka.APIKey{
	kafka.InvalidGroupID: {
		kafka.KeyJoinGroup, kafka.KeySyncGroup, kafka.KeyHeartbeat, kafka.KeyLeaveGroup, kafka.KeyOffsetDelete, kafka.KeyTxnOffsetCommit,
		kafka.KeyConsumerGroupDescribe, kafka.KeyShareGroupDescribe, kafka.KeyStreamsGroupDescribe,
		kafka.KeyAlterShareGroupOffsets, kafka.KeyDeleteShareGroupOffsets,
	},
	kafka.InvalidRequest: {
		kafka.KeyConsumerGroupHeartbeat, kafka.KeyShareGroupHeartbeat, kafka.KeyShareFetch, kafka.KeyShareAcknowledge,
		kafka.KeyStreamsGroupHeartbeat, kafka.KeyStreamsGroupTopologyDescriptionUpdate,
		kafka.KeyDescribeConfigs, kafka.KeyAlterConfigs, kafka.KeyIncrementalAlterConfigs,
	},
})

func byKey[T comparable](lists map[T][]kafka.APIKey) map[kafka.APIKey]T {
	values := map[kafka.APIKey]T{}
	for value, keys := range lists {
		for _, key := range keys {
			values[key] = value
		}
	}
	return values
}

var (
	errNoNamespaceRule  = errors.New("the API is not available in a namespace")
	errNamespaceChanged = errors.New("the client's namespace has changed")
)

// namespaceIn returns the client's namespace, or nil.
func (s *session) namespaceIn(m *metadata.Image) *namespace.Namespace {
	if t := auth.TenantOf(m, s.principal()); t != nil && s.Established() {
		return t.Names
	}
	return nil
}

// enterNamespace sets c.names. A connection stays in the namespace of its first request, because
// a request that was sent for another one names the wrong topics. It can only gain imports.
func (c *call) enterNamespace() error {
	if !c.Established() {
		return nil
	}
	c.names = c.namespaceIn(c.image)
	if once(&c.hasNames) {
		c.lastNames = c.names
	}
	switch {
	case !c.names.Extends(c.lastNames):
		return errNamespaceChanged
	case c.names != nil && c.route.inNamespace == noRule:
		return errNoNamespaceRule
	}
	c.lastNames = c.names
	return nil
}

// translate makes the codec convert the names of a request or a response.
func (c *call) translate(m codec.Message) codec.Message {
	if c.names == nil {
		return m
	}
	return codec.Translated{Message: m, Names: c.names}
}

// prefixAllowance returns how many bytes translation may add to the names of a request.
func (c *call) prefixAllowance() int {
	perName := len(c.names.Prefix())
	if c.names.HasImports() {
		perName = kafka.MaxTopicName
	}
	return min(c.size*perName, 8<<20)
}

// checkName returns the error for a name that a member cannot use.
func (c *call) checkName(r kafka.Resource) error {
	isEmpty := r.Name == c.names.Prefix() || r.Name == "" // a null ID is not translated
	if c.names == nil || !isEmpty {
		return c.names.Check(r)
	}
	if code, rejects := emptyGroupErrors[c.header.Key]; rejects && r.Type == kafka.ResourceGroup {
		return kafka.Errorf(code, "the group ID is empty")
	}
	if c.header.Key != kafka.KeyFindCoordinator && r.Type == kafka.ResourceTransactionalID {
		return kafka.Errorf(kafka.InvalidRequest, "the transactional ID is empty")
	}
	return nil
}

// localTopic returns the name by which the client knows a topic.
func (c *call) localTopic(name string) string { return c.names.Local(kafka.TopicResource(name)) }

// embeddedNames returns the namespace that applies to the metadata of a classic group. That of
// other protocols, such as Connect's, is opaque.
func (c *call) embeddedNames(protocolType string) *namespace.Namespace {
	if protocolType != namespace.ConsumerProtocol {
		return nil
	}
	if c.names.HasImports() {
		// Nothing else authorizes these names, and a consumer group would assign a topic that exists.
		return c.names.Embedding(c.mayDescribeTopic)
	}
	return c.names
}

// authorizeListing checks op on the cluster for an API that only reads. A member of a namespace
// needs no permission, so the handler must leave out what mayList rejects, and all else that shows
// what other tenants do.
func (c *call) authorizeListing(op kafka.Operation) error {
	if c.names != nil && c.tenantClient().MemberOf(c.image, op) != nil {
		return nil
	}
	return c.authorize(op, kafka.Cluster)
}

func (c *call) mayList(r kafka.Resource) bool {
	return c.names == nil || c.isAuthorized(kafka.OpDescribe, r)
}

// topicView finds the topics that a client can name.
type topicView struct {
	all offsetstopic.View
	c   *call
}

// topics returns the topics that a request can name: those of the client's namespace with its
// granted imports, or else the stored ones and __consumer_offsets.
func (c *call) topics() topicView { return topicView{c.h.Groups.Topics(c.image), c} }

// Topic returns the topic with a name.
func (v topicView) Topic(name string) (*metadata.Topic, bool) { return v.inside(v.all.Topic(name)) }

// TopicByID returns the topic with an ID.
func (v topicView) TopicByID(id kafka.TopicID) (*metadata.Topic, bool) {
	return v.inside(v.all.TopicByID(id))
}

func (v topicView) inside(t *metadata.Topic, exists bool) (*metadata.Topic, bool) {
	if !exists {
		return nil, false
	}
	if r := kafka.TopicResource(t.Name); !v.c.names.Contains(r) && !v.c.seesImport(r) {
		return nil, false
	}
	return t, true
}

// checkNewTopic validates the name of a topic that the client creates. In a namespace,
// the reserved names are local ones, and the error does not name a foreign topic.
func (c *call) checkNewTopic(m *metadata.Image, name string) error {
	if c.names == nil {
		return checkNewTopic(m, name)
	}
	if local := c.localTopic(name); local == offsetstopic.Name || strings.HasPrefix(local, kafka.InternalPrefix) {
		return checkNewTopic(m, local) // fails, whatever m has
	}
	if other, collides := m.CollidingTopic(name); collides && !c.names.Contains(kafka.TopicResource(other.Name)) {
		return kafka.Errorf(kafka.InvalidTopic, "topic name %q is not available (choose another one)", name)
	}
	return m.CheckNewTopic(name)
}
