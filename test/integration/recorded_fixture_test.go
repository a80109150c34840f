package integration

import (
	"maps"
	"slices"
	"testing"
	"time"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

// replayFixture creates the broker state that a recorded response implies. It also
// rewrites the broker-assigned values in the request: topic IDs, member IDs, generations
// and fetch sessions.
type replayFixture struct {
	t               *testing.T
	b               *brokertest.Broker
	admin           *rawClient
	r               *exchange
	api             message.API
	version         int16
	responseVersion int16
	req             codec.Message // nil if the request does not decode
	recorded        codec.Message // Kafka's response, or nil
	modified        bool          // req differs from the recorded bytes
	topics          []*topicFixture
}

// newReplayFixture decodes the exchange.
func newReplayFixture(t *testing.T, r *exchange, key kafka.APIKey, version int16) *replayFixture {
	s := &replayFixture{t: t, r: r, version: version, responseVersion: version}
	if r.ResponseVersion != nil {
		s.responseVersion = *r.ResponseVersion
	}
	api, ok := message.Lookup(key)
	s.api = api
	if !ok {
		return s
	}
	if len(r.Response) > 0 {
		s.recorded = api.NewResponse()
		_, body, err := codec.ParseResponseHeader(r.Response, api.FlexibleResponseHeader(s.responseVersion))
		if err == nil {
			err = codec.Decode(body, s.responseVersion, api.IsFlexible(s.responseVersion), s.recorded, 1<<30)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if version < api.Min || version > api.Max {
		return s
	}
	req := api.NewRequest()
	_, body, err := codec.ParseHeader(r.Request, api.IsFlexible(version))
	if err == nil && codec.Decode(body, version, api.IsFlexible(version), req, 1<<30) == nil {
		s.req = req
	}
	return s
}

// request returns the frame to send. It is re-encoded only if it was modified.
func (s *replayFixture) request() []byte {
	if !s.modified {
		return s.r.Request
	}
	h, _, err := codec.ParseHeader(s.r.Request, s.api.IsFlexible(s.version))
	if err != nil {
		s.t.Fatal(err)
	}
	frame, err := codec.EncodeRequest(h, s.api.IsFlexible(s.version), s.req)
	if err != nil {
		s.t.Fatal(err)
	}
	return frame[4:]
}

// prepare creates the state that the recorded response implies.
func (s *replayFixture) prepare(b *brokertest.Broker) {
	s.b, s.admin = b, dial(s.t, b.Plain)
	if s.r.User != "" {
		s.deny(s.r.User)
	}
	if s.r.needsSASL() {
		s.admin.upsertScram(account{"scram1", "x", kafka.ScramSHA256})
		s.admin.upsertScram(account{"scram1", "x", kafka.ScramSHA512})
	}
	if s.req == nil || s.recorded == nil && s.r.Outcome != "silent" {
		return
	}
	s.createTopics()
	s.prepareGroups()
	s.prepareShareGroup()
	s.prepareAdmin()
	s.prepareTokens()
	s.prepareTransactions()
}

// deny creates ACLs that deny the user every operation.
func (s *replayFixture) deny(user string) {
	req := &message.CreateAclsRequest{}
	for kind, name := range map[kafka.ResourceType]string{kafka.ResourceTopic: "*", kafka.ResourceGroup: "*", kafka.ResourceTransactionalID: "*", kafka.ResourceCluster: "kafka-cluster"} {
		req.Creations = append(req.Creations, message.CreateAclsCreation{
			ResourceType: int8(kind), ResourceName: name, ResourcePatternType: int8(kafka.PatternLiteral), Principal: "User:" + user, Host: "*",
			Operation: int8(kafka.OpAll), PermissionType: int8(kafka.PermissionDeny),
		})
	}
	s.createACLs(req)
}

func (s *replayFixture) createACLs(req *message.CreateAclsRequest) {
	for _, r := range call[message.CreateAclsResponse](s.admin, 2, req).Results {
		if r.ErrorCode != kafka.NoError {
			s.t.Fatalf("create ACL: %s", r.ErrorCode)
		}
	}
}

// createTopics creates and fills the exchange's topics and substitutes their IDs in the
// request.
func (s *replayFixture) createTopics() {
	s.topics = topicsOf(s.req, s.recorded)
	ids := map[kafka.TopicID]kafka.TopicID{}
	for _, t := range s.topics {
		if !t.exists() {
			continue
		}
		id := s.createTopic(t)
		if !t.id.IsZero() {
			ids[t.id] = id
		}
	}
	if replaceIDs(s.req, ids) {
		s.modified = true
	}
}

// nameOf resolves a recorded topic name or ID to the name of the created topic.
func (s *replayFixture) nameOf(name string, id kafka.TopicID) string {
	for _, t := range s.topics {
		if t.name == name || !id.IsZero() && t.id == id {
			return t.name
		}
	}
	s.t.Fatalf("there is no topic %q %s", name, id)
	return ""
}

func (s *replayFixture) createTopic(t *topicFixture) kafka.TopicID {
	if t.name == "__consumer_offsets" {
		t.name = "stand-in" // Kafka lists it among all topics, and kaasd does not
	}
	resp := call[message.CreateTopicsResponse](s.admin, 7, &message.CreateTopicsRequest{TimeoutMs: 30_000,
		Topics: []message.CreateTopicsTopic{{Name: t.name, NumPartitions: t.partitions, ReplicationFactor: 1, Configs: t.configs()}}})
	if got := resp.Topics[0]; got.ErrorCode == kafka.InvalidTopic {
		return kafka.TopicID{} // the exchange tests a name collision
	} else if got.ErrorCode != kafka.NoError {
		s.t.Fatalf("create topic %s with %d partitions: %s", t.name, t.partitions, got.ErrorCode)
	}
	for _, partition := range slices.Sorted(maps.Keys(t.ends)) {
		s.fill(t.name, partition, t.ends[partition], t.timestamps[partition])
	}
	return resp.Topics[0].TopicID
}

// fill produces records up to offset end. The last record has the given timestamp.
func (s *replayFixture) fill(topic string, partition int32, end, timestamp int64) {
	if end <= 0 {
		return
	}
	if timestamp <= 0 {
		timestamp = time.Now().UnixMilli()
	}
	b := record.NewBuilder(record.None)
	if s.api.Key == kafka.KeyDescribeProducers {
		b.Producer(1, 0, 0)
	}
	for i := range end {
		b.Add(timestamp-end+i+1, nil, []byte("v"))
	}
	req := produceRequest(topic, -1, b.Batch())
	req.TopicData[0].PartitionData[0].Index = partition
	if got := s.admin.produceOne(9, req); got.ErrorCode != kafka.NoError {
		s.t.Fatalf("fill %s/%d: %s", topic, partition, got.ErrorCode)
	}
}

// openSession opens a fetch session if the request is an incremental fetch.
func (s *replayFixture) openSession(p *rawClient) {
	m, ok := s.req.(*message.FetchRequest)
	if !ok || m.SessionEpoch <= 0 || s.code() != kafka.NoError {
		return
	}
	first := fetchRequest("", 0)
	first.SessionEpoch, first.MinBytes, first.Topics[0].TopicID = 0, 0, s.createTopic(&topicFixture{name: "of-the-session", partitions: 1})
	opened := call[message.FetchResponse](p, s.version, first)
	m.SessionID, m.SessionEpoch, s.modified = opened.SessionID, 1, true
}

// prepareAdmin creates the quotas, credentials, ACLs, producers and configs in the
// recorded response.
func (s *replayFixture) prepareAdmin() {
	switch m := s.recorded.(type) {
	case *message.DescribeClientQuotasResponse:
		for _, e := range m.Entries {
			s.setQuotas(e)
		}
	case *message.DescribeUserScramCredentialsResponse:
		for _, user := range m.Results {
			for _, c := range user.CredentialInfos {
				s.admin.upsertScram(account{user.User, "x", kafka.ScramMechanism(c.Mechanism)})
			}
		}
	case *message.AlterUserScramCredentialsResponse:
		for _, d := range s.req.(*message.AlterUserScramCredentialsRequest).Deletions {
			if slices.ContainsFunc(m.Results, func(r message.AlterUserScramCredentialsResponseResult) bool {
				return r.User == d.Name && r.ErrorCode == 0
			}) {
				s.admin.upsertScram(account{d.Name, "x", kafka.ScramMechanism(d.Mechanism)})
			}
		}
	case *message.DescribeAclsResponse:
		for _, r := range m.Resources {
			for _, acl := range r.ACLs {
				s.createACLs(&message.CreateAclsRequest{Creations: []message.CreateAclsCreation{{ResourceType: r.ResourceType, ResourceName: r.ResourceName,
					ResourcePatternType: r.PatternType, Principal: acl.Principal, Host: acl.Host, Operation: acl.Operation, PermissionType: acl.PermissionType}}})
			}
		}
	case *message.DeleteAclsResponse:
		for _, f := range m.FilterResults {
			for _, acl := range f.MatchingACLs {
				s.createACLs(&message.CreateAclsRequest{Creations: []message.CreateAclsCreation{{ResourceType: acl.ResourceType, ResourceName: acl.ResourceName,
					ResourcePatternType: acl.PatternType, Principal: acl.Principal, Host: acl.Host, Operation: acl.Operation, PermissionType: acl.PermissionType}}})
			}
		}
	case *message.DescribeProducersResponse:
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				s.fill(t.Name, p.PartitionIndex, min(1, int64(len(p.ActiveProducers))), 0)
			}
		}
	case *message.DescribeConfigsResponse:
		for _, r := range m.Results {
			s.setConfigs(r)
		}
	}
}

func (s *replayFixture) setQuotas(e message.DescribeClientQuotasResponseEntry) {
	var entity []message.AlterClientQuotasEntity
	for _, c := range e.Entity {
		entity = append(entity, message.AlterClientQuotasEntity(c))
	}
	var ops []message.AlterClientQuotasOp
	for _, v := range e.Values {
		ops = append(ops, set(v.Key, v.Value))
	}
	s.admin.alterEntity(entity, ops...)
}

// setConfigs applies the dynamic topic configs in r.
func (s *replayFixture) setConfigs(r message.DescribeConfigsResponseResult) {
	const dynamicTopic = 1
	resource := message.IncrementalAlterConfigsResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
	for _, c := range r.Configs {
		if c.ConfigSource == dynamicTopic {
			resource.Configs = append(resource.Configs, message.IncrementalAlterConfigsConfig{Name: c.Name, Value: c.Value})
		}
	}
	if len(resource.Configs) > 0 {
		call[message.IncrementalAlterConfigsResponse](s.admin, 1, &message.IncrementalAlterConfigsRequest{Resources: []message.IncrementalAlterConfigsResource{resource}})
	}
}
