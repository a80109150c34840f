//go:build e2e

package differential

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// configValues holds the values that steps try for each config. Some are invalid.
type configValues map[string][]string

var topicConfigs = configValues{
	"cleanup.policy":                  {"delete", "compact", "compact,delete", "shred"},
	"compression.type":                {"producer", "uncompressed", "gzip", "lz4", "snappy", "zip"},
	"max.message.bytes":               {"1000", "100000", "-1"},
	"message.timestamp.before.max.ms": {"3600000", "9223372036854775807", "9223372036854775807"},
	"message.timestamp.type":          {"CreateTime", "LogAppendTime", "Never"},
	"segment.bytes":                   {"1048576", "2000000", "10"},
}

var topicDefaults = map[string]string{
	"cleanup.policy":                  "delete",
	"compression.type":                "producer",
	"max.message.bytes":               "1048588",
	"message.timestamp.before.max.ms": "9223372036854775807",
	"message.timestamp.type":          "CreateTime",
	"segment.bytes":                   "1073741824",
}

var groupConfigs = configValues{
	"consumer.heartbeat.interval.ms": {"5000", "9000", "1"},
	"share.isolation.level":          {"read_committed", "read_uncommitted", "serializable"},
	"streams.num.standby.replicas":   {"0", "1", "9"},
}

func alterConfigsRequest(kind kmsg.ConfigResourceType, name string, op kmsg.IncrementalAlterConfigOp, configs ...string) *kmsg.IncrementalAlterConfigsRequest {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: name}
	for _, config := range configs {
		key, value, _ := strings.Cut(config, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Op: op, Value: &value})
	}
	return &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
}

// configure sets topic configs and waits until they apply.
func (s *session) configure(t *topic, configs ...string) {
	s.must(anyBroker, alterConfigsRequest(kmsg.ConfigResourceTypeTopic, t.name, kmsg.IncrementalAlterConfigOpSet, configs...))
	for _, config := range configs {
		key, _, _ := strings.Cut(config, "=")
		t.configured[key] = true
	}
	s.awaitMetadata()
}

func (s *session) alterTopicConfig() {
	t := s.pickTopic()
	s.about(t.object())
	for _, c := range s.alterConfig(kmsg.ConfigResourceTypeTopic, t.name, topicConfigs) {
		t.configured[c.Name] = c.Op != kmsg.IncrementalAlterConfigOpDelete
	}
	s.compareTopicConfigs(t)
}

func (s *session) alterGroupConfig() {
	g := s.pickGroup()
	s.alterConfig(kmsg.ConfigResourceTypeGroupConfig, g.name, groupConfigs)
	s.record("DescribeConfigs", s.configs(s.host, kmsg.ConfigResourceTypeGroupConfig, g.name, groupConfigs))
}

// alterConfig returns the changes that took effect.
func (s *session) alterConfig(
	kind kmsg.ConfigResourceType, name string, values configValues,
) []kmsg.IncrementalAlterConfigsRequestResourceConfig {
	key := pick(s, slices.Sorted(maps.Keys(values))...)
	config := key + "=" + pick(s, values[key]...)
	op := pickSkewed(s, kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpSet, kmsg.IncrementalAlterConfigOpDelete)
	if key == "cleanup.policy" && s.chance(40) {
		op = pick(s, kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract)
	}
	req := alterConfigsRequest(kind, name, op, config)
	req.ValidateOnly = s.chance(10)
	s.describe("%s: %s %s, validate only: %t", name, op, config, req.ValidateOnly)
	if !s.compare(anyBroker, req) || req.ValidateOnly {
		return nil
	}
	s.awaitMetadata()
	return req.Resources[0].Configs
}

// configs returns each config as value/source.
func (s *session) configs(host string, kind kmsg.ConfigResourceType, name string, values configValues) fields {
	req := &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kind, ResourceName: name, ConfigNames: slices.Sorted(maps.Keys(values))},
	}}
	resp, err := s.client.do(host, anyBroker, req)
	s.check(err)
	f := s.normalize(resp, "Configs")
	for _, c := range resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs {
		described := s.normalize(c)
		f[c.Name] = described["Value"] + "/" + described["Source"]
	}
	return f
}

// compareTopicConfigs also removes the configs that Kafka has taken from a deleted topic of
// the same name, because they would change later responses.
func (s *session) compareTopicConfigs(t *topic) {
	s.about(t.object())
	s.note(topicRecreated, t.created > 1)
	described := s.configs(s.host, kmsg.ConfigResourceTypeTopic, t.name, topicConfigs)
	s.record("DescribeConfigs", described)
	implied := fields{}
	var inherited []string
	for key, value := range topicDefaults {
		if t.configured[key] {
			continue
		}
		implied[key] = value + "/DEFAULT_CONFIG"
		if isTopicConfig(described[key]) {
			inherited = append(inherited, key+"="+value)
		}
	}
	s.imply(implied)
	if len(inherited) == 0 {
		return
	}
	// Only Kafka's broker has them. Its controller ignores the deletion of a config that it lacks.
	s.must(anyBroker, alterConfigsRequest(kmsg.ConfigResourceTypeTopic, t.name, kmsg.IncrementalAlterConfigOpSet, inherited...))
	s.must(anyBroker, alterConfigsRequest(kmsg.ConfigResourceTypeTopic, t.name, kmsg.IncrementalAlterConfigOpDelete, inherited...))
	s.awaitMetadata()
}

func isTopicConfig(described string) bool {
	return strings.HasSuffix(described, "/DYNAMIC_TOPIC_CONFIG")
}

// A quotaEntity maps entity types to names.
type quotaEntity map[string]string

func (e quotaEntity) alterRequest(ops ...kmsg.AlterClientQuotasRequestEntryOp) *kmsg.AlterClientQuotasRequest {
	entry := kmsg.AlterClientQuotasRequestEntry{Ops: ops}
	for kind, name := range e {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: kind, Name: &name})
	}
	return &kmsg.AlterClientQuotasRequest{Version: 1, Entries: []kmsg.AlterClientQuotasRequestEntry{entry}}
}

func (e quotaEntity) describeRequest(strict bool) *kmsg.DescribeClientQuotasRequest {
	req := &kmsg.DescribeClientQuotasRequest{Version: 1, Strict: strict}
	for kind, name := range e {
		req.Components = append(req.Components, kmsg.DescribeClientQuotasRequestComponent{EntityType: kind, Match: &name})
	}
	return req
}

func (s *session) quotaEntities() []quotaEntity {
	user, client := s.prefix+"user", s.prefix+"client"
	return []quotaEntity{{"user": user}, {"client-id": client}, {"user": user, "client-id": client}}
}

func (s *session) noteEntity(e quotaEntity) {
	s.note(quotasOfUser, e["user"] != "")
	s.note(quotasOfClientID, e["user"] == "")
}

func (s *session) alterQuota() {
	entity := pick(s, s.quotaEntities()...)
	op := kmsg.AlterClientQuotasRequestEntryOp{
		Key:    pickSkewed(s, "producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"),
		Value:  pickSkewed(s, 1e6, 2e9, 1000.5, -1),
		Remove: s.chance(25),
	}
	req := entity.alterRequest(op)
	req.ValidateOnly = s.chance(10)
	s.describe("%v: %s=%v, remove: %t, validate only: %t", entity, op.Key, op.Value, op.Remove, req.ValidateOnly)
	s.noteEntity(entity)
	if s.compare(anyBroker, req) {
		s.awaitMetadata()
	}
	s.storeQuota(req)
	s.compareQuotas()
}

func (s *session) compareQuotas() {
	for _, entity := range s.quotaEntities()[:2] {
		s.nextPart()
		s.noteEntity(entity)
		s.describe("%v", entity)
		s.compare(anyBroker, entity.describeRequest(false))
	}
}

var aclResources = []kmsg.ACLResourceType{kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup, kmsg.ACLResourceTypeTransactionalId}

const (
	anonymous = "User:ANONYMOUS"
	everyone  = "User:*"
)

// createACL changes what guestHost may do with the history's resources.
func (s *session) createACL() {
	acl := kmsg.CreateACLsRequestCreation{
		ResourceType:        pickSkewed(s, aclResources...),
		ResourceName:        s.prefix,
		ResourcePatternType: kmsg.ACLResourcePatternTypePrefixed,
		Principal:           pick(s, s.guestPrincipal(), everyone),
		Host:                guestHost,
		PermissionType:      pick(s, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny),
		Operation: pickSkewed(s, kmsg.ACLOperationAll, kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe,
			kmsg.ACLOperationDelete, kmsg.ACLOperationAlter, kmsg.ACLOperationAlterConfigs, kmsg.ACLOperationDescribeConfigs),
	}
	if s.chance(40) {
		acl.ResourceName = pick(s, s.resourceNames(acl.ResourceType)...)
		acl.ResourcePatternType = kmsg.ACLResourcePatternTypeLiteral
	}
	s.describe("%s", s.normalize(acl))
	s.note(denyRule, acl.PermissionType == kmsg.ACLPermissionTypeDeny)
	s.compare(anyBroker, &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{acl}})
	s.storeDenyRule(acl)
	s.awaitMetadata()
}

func (s *session) resourceNames(kind kmsg.ACLResourceType) []string {
	switch kind {
	case kmsg.ACLResourceTypeTopic:
		return []string{s.topics[0].name, s.topics[1].name}
	case kmsg.ACLResourceTypeGroup:
		return []string{s.groups[0].name, s.groups[1].name}
	}
	return []string{*s.producers[firstTransactional].transactionID, *s.producers[firstTransactional+1].transactionID}
}

func (s *session) deleteACLs() {
	kind := pickSkewed(s, aclResources...)
	filter := kmsg.DeleteACLsRequestFilter{
		ResourceType:        kind,
		ResourceName:        new(pick(s, s.resourceNames(kind)...)),
		ResourcePatternType: pick(s, kmsg.ACLResourcePatternTypeMatch, kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypeAny),
		Principal:           pick(s, nil, new(s.guestPrincipal()), new(everyone)),
		Host:                new(guestHost),
		Operation:           pick(s, kmsg.ACLOperationAny, kmsg.ACLOperationAny, kmsg.ACLOperationAll),
		PermissionType:      pick(s, kmsg.ACLPermissionTypeAny, kmsg.ACLPermissionTypeDeny),
	}
	s.describe("%s", s.normalize(filter))
	resp := s.send(anyBroker, &kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{filter}})
	s.deleteDenyRules(filter, resp.(*kmsg.DeleteACLsResponse))
	s.observe(resp)
	s.awaitMetadata()
}

func (s *session) compareACLs() {
	for _, kind := range aclResources {
		name := s.resourceNames(kind)[0]
		s.describe("%s %s", kind, name)
		req := kmsg.DescribeACLsRequest{
			Version: 3, ResourceType: kind, ResourceName: &name, ResourcePatternType: kmsg.ACLResourcePatternTypeMatch,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}
		resp := s.send(anyBroker, &req)
		s.describeDenyRules(req, resp.(*kmsg.DescribeACLsResponse))
		s.observe(resp)
	}
}
