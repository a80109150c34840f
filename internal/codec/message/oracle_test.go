package message_test

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// body is implemented by every kmsg request and response.
type body interface {
	SetVersion(int16)
	AppendTo([]byte) []byte
	ReadFrom([]byte) error
	IsFlexible() bool
}

// direction holds the constructors for either the request or the response of an API.
type direction struct {
	name   string
	ours   func() codec.Message
	theirs func() body
}

func directions(a message.API) []direction {
	return []direction{
		{"request", a.NewRequest, func() body { return kmsg.RequestForKey(int16(a.Key)) }},
		{"response", a.NewResponse, func() body { return kmsg.ResponseForKey(int16(a.Key)) }},
	}
}

// eachVersion runs f for both directions of every API in every version.
func eachVersion(t *testing.T, f func(t *testing.T, a message.API, v int16, d direction)) {
	for _, a := range message.APIs() {
		for v := a.Min; v <= a.Max; v++ {
			for _, d := range directions(a) {
				t.Run(fmt.Sprintf("%s/v%d/%s", a.Name, v, d.name), func(t *testing.T) { f(t, a, v, d) })
			}
		}
	}
}

// encode returns the encoded body of m.
func encode(t testing.TB, a message.API, v int16, m codec.Message) []byte {
	t.Helper()
	f, err := codec.EncodeResponse(0, v, a.IsFlexible(v), false, m)
	if err != nil {
		t.Fatalf("encode %s v%d: %v", a.Name, v, err)
	}
	defer f.Release()
	var b bytes.Buffer
	if _, err := f.WriteTo(&b); err != nil {
		t.Fatalf("write %s v%d: %v", a.Name, v, err)
	}
	return b.Bytes()[8:]
}

const largeBudget = 1 << 30

func decode(t testing.TB, a message.API, v int16, d direction, b []byte) codec.Message {
	t.Helper()
	m := d.ours()
	if err := codec.Decode(b, v, a.IsFlexible(v), m, largeBudget); err != nil {
		t.Fatalf("decode %x: %v", b, err)
	}
	return m
}

func decodeKmsg(t testing.TB, v int16, d direction, b []byte) body {
	t.Helper()
	k := d.theirs()
	k.SetVersion(v)
	if err := k.ReadFrom(b); err != nil {
		t.Fatalf("kmsg cannot read %x: %v", b, err)
	}
	return k
}

func TestFlexibleVersionsMatchKmsg(t *testing.T) {
	soak.NeverRaced(t)
	eachVersion(t, func(t *testing.T, a message.API, v int16, d direction) {
		k := d.theirs()
		k.SetVersion(v)
		if k.IsFlexible() != a.IsFlexible(v) {
			t.Fatalf("flexible %v, want %v", a.IsFlexible(v), k.IsFlexible())
		}
	})
}

// Random messages from either codec have the same bytes and field values in the other.
func TestRandomMessagesMatchKmsg(t *testing.T) {
	soak.NeverRaced(t)
	eachVersion(t, func(t *testing.T, a message.API, v int16, d direction) {
		for seed := range uint64(60) {
			m := d.ours()
			fill(rand.New(rand.NewPCG(seed, 1)), reflect.ValueOf(m).Elem())
			compareWithKmsg(t, a, v, d, encode(t, a, v, m))

			k := d.theirs()
			fill(rand.New(rand.NewPCG(seed, 2)), reflect.ValueOf(k).Elem())
			prune(reflect.ValueOf(k).Elem(), v)
			k.SetVersion(v)
			compareWithKmsg(t, a, v, d, k.AppendTo(nil))
		}
	})
}

// compareWithKmsg decodes b with both codecs, compares the fields and checks that both
// re-encode to b.
func compareWithKmsg(t *testing.T, a message.API, v int16, d direction, b []byte) {
	t.Helper()
	m, k := decode(t, a, v, d, b), decodeKmsg(t, v, d, b)
	c := comparison{t, v}
	c.structs(d.name, reflect.ValueOf(m).Elem(), reflect.ValueOf(k).Elem())
	if again := encode(t, a, v, m); !bytes.Equal(again, b) {
		t.Fatalf("encodes to\n%x, want\n%x", again, b)
	}
	if again := k.AppendTo(nil); !bytes.Equal(again, b) {
		t.Fatalf("kmsg encodes to\n%x, want\n%x", again, b)
	}
}

// comparison compares a message with its kmsg counterpart by field name.
type comparison struct {
	t       *testing.T
	version int16
}

func (c comparison) structs(path string, m, k reflect.Value) {
	c.t.Helper()
	seen := map[string]bool{"Version": true, "UnknownTags": true}
	for i := range m.NumField() {
		name := m.Type().Field(i).Name
		if name == "KeepOffsets" { // kaasd's own tag
			tags := k.FieldByName("UnknownTags").Interface().(kmsg.Tags)
			sent := false
			tags.Each(func(tag uint32, value []byte) { sent = sent || (tag == kafka.KeepOffsetsTag && value[0] == 1) })
			c.scalars(path+"."+name, m.Field(i), reflect.ValueOf(sent))
			continue
		}
		other := kmsgName(k.Type(), name)
		if other == "" && c.version < splitTypes[m.Type().Name()+"."+name] {
			continue
		}
		if other == "" {
			c.t.Fatalf("%s: kmsg's %s has no field for %s", path, k.Type(), name)
		}
		seen[other] = true
		if c.version >= otherDefault[m.Type().Name()+"."+name] {
			c.values(path+"."+name, m.Field(i), k.FieldByName(other))
		}
	}
	for i := range k.NumField() {
		name := k.Type().Field(i).Name
		if !seen[name] && !unsupportedFields[k.Type().Name()+"."+name] {
			c.t.Fatalf("%s: no counterpart for kmsg field %s", path, name)
		}
	}
}

func (c comparison) values(path string, m, k reflect.Value) {
	c.t.Helper()
	if r, ok := m.Interface().(codec.Records); ok {
		m = reflect.ValueOf(r.Bytes)
	}
	if m.Kind() == reflect.Pointer && k.Kind() != reflect.Pointer {
		if m.IsNil() {
			c.absent(path, k)
			return
		}
		m = m.Elem()
	}
	switch m.Kind() {
	case reflect.Pointer:
		if m.IsNil() != k.IsNil() {
			c.t.Fatalf("%s: null is %v, kmsg has %v", path, m.IsNil(), k.IsNil())
		}
		if !m.IsNil() {
			c.values(path, m.Elem(), k.Elem())
		}
	case reflect.Struct:
		c.structs(path, m, k)
	case reflect.Slice:
		if m.Len() != k.Len() {
			c.t.Fatalf("%s: %d elements, kmsg has %d", path, m.Len(), k.Len())
		}
		for i := range m.Len() {
			c.values(fmt.Sprintf("%s[%d]", path, i), m.Index(i), k.Index(i))
		}
	default:
		c.scalars(path, m, k)
	}
}

// scalars compares two scalars. kmsg uses pointers for some strings that are not
// nullable in Kafka's schema.
func (c comparison) scalars(path string, m, k reflect.Value) {
	c.t.Helper()
	if k.Kind() == reflect.Pointer && !k.IsNil() {
		k = k.Elem()
	}
	if m.Kind() == reflect.Float64 { // as bits, so that NaN equals itself
		m, k = reflect.ValueOf(math.Float64bits(m.Float())), reflect.ValueOf(math.Float64bits(k.Float()))
	}
	if m.Kind() != k.Kind() || !m.Equal(k.Convert(m.Type())) {
		c.t.Fatalf("%s: got %v, kmsg has %v", path, m, k)
	}
}

// absent checks that kmsg holds Kafka's default for an absent tagged field.
func (c comparison) absent(path string, k reflect.Value) {
	c.t.Helper()
	if k.Kind() == reflect.Struct {
		for i := range k.NumField() {
			if k.Type().Field(i).Name != "UnknownTags" {
				c.absent(path, k.Field(i))
			}
		}
		return
	}
	if x := k.Int(); x != -1 && x != math.MaxInt64 {
		c.t.Fatalf("%s: absent, kmsg has %d", path, x)
	}
}

// prune resets tagged fields that do not exist in this version, because kmsg encodes
// them in every flexible version.
func prune(k reflect.Value, version int16) {
	switch k.Kind() {
	case reflect.Struct:
		fresh := reflect.New(k.Type())
		if d, ok := fresh.Interface().(interface{ Default() }); ok {
			d.Default()
			for i := range k.NumField() {
				if version < taggedSince[k.Type().Name()+"."+k.Type().Field(i).Name] {
					k.Field(i).Set(fresh.Elem().Field(i))
				}
			}
		}
		for i := range k.NumField() {
			if k.Type().Field(i).IsExported() {
				prune(k.Field(i), version)
			}
		}
	case reflect.Slice:
		for i := range k.Len() {
			prune(k.Index(i), version)
		}
	}
}

var taggedSince = map[string]int16{
	"FetchRequest.ReplicaState":                     15,
	"FetchRequestTopicPartition.HighWatermark":      18,
	"FetchRequestTopicPartition.ReplicaDirectoryID": 17,
	"FetchResponse.Brokers":                         16,
	"ProduceResponse.Brokers":                       10,
	"ProduceResponseTopicPartition.CurrentLeader":   10,
}

// otherDefault maps fields whose kmsg default differs from Kafka's to their first
// version. They are not compared in earlier versions.
var otherDefault = map[string]int16{
	"UpdateFeaturesFeature.UpgradeType":      1,
	"ListOffsetsRequest.TimeoutMs":           10,
	"MetadataRequest.AllowAutoTopicCreation": 4,
}

// splitTypes lists fields of structs that kmsg splits into an old and a new type. The
// old type, used below the given version, lacks the field.
var splitTypes = map[string]int16{
	"OffsetFetchTopic.TopicID":         8,
	"OffsetFetchResponseTopic.TopicID": 8,
}

// unsupportedFields lists kmsg fields that exist only in versions kaasd does not
// support.
var unsupportedFields = map[string]bool{
	"DescribeConfigsResponseResourceConfig.IsDefault":   true, // v0
	"ListOffsetsRequestTopicPartition.MaxNumOffsets":    true, // v0
	"ListOffsetsResponseTopicPartition.OldStyleOffsets": true, // v0
	"OffsetCommitRequestTopicPartition.Timestamp":       true, // v1
	"ShareFetchRequestTopicPartition.PartitionMaxBytes": true, // v0
}

// renamed maps Kafka's field names to kmsg's.
var renamed = map[string][]string{
	"AcquisitionLockTimeoutMs":    {"AcquisitionLockTimeoutMillis"},
	"Assignment":                  {"MemberAssignment"},
	"Assignments":                 {"ReplicaAssignment", "Assignment", "GroupAssignment"},
	"AssignorName":                {"Assignor"},
	"AuthBytes":                   {"SASLAuthBytes"},
	"BatchIndex":                  {"RelativeOffset"},
	"BatchIndexErrorMessage":      {"ErrorMessage"},
	"BrokerID":                    {"NodeID"},
	"BrokerIDs":                   {"Replicas"},
	"ClusterAuthorizedOperations": {"AuthorizedOperations"},
	"CommittedLeaderEpoch":        {"LeaderEpoch"},
	"CommittedMetadata":           {"Metadata"},
	"CommittedOffset":             {"Offset"},
	"ConfigOperation":             {"Op"},
	"ConfigSource":                {"Source"},
	"ConfigurationKeys":           {"ConfigNames"},
	"EntityName":                  {"Name"},
	"EntityType":                  {"Type"},
	"FilterResults":               {"Results"},
	"ForgottenTopicsData":         {"ForgottenTopics"},
	"GenerationID":                {"Generation"},
	"GenerationIDOrMemberEpoch":   {"Generation"},
	"GroupEpoch":                  {"Epoch"},
	"GroupID":                     {"Group"},
	"GroupIDs":                    {"Groups"},
	"GroupInstanceID":             {"InstanceID"},
	"GroupState":                  {"State"},
	"GroupsNames":                 {"Groups"},
	"HeartbeatIntervalMs":         {"HeartbeatIntervalMillis"},
	"HostFilter":                  {"Host"},
	"Index":                       {"Partition"},
	"IsrNodes":                    {"ISR"},
	"Key":                         {"CoordinatorKey"},
	"KeyType":                     {"CoordinatorType"},
	"IsFutureKey":                 {"IsFuture"},
	"Leader":                      {"LeaderID"},
	"LeaderID":                    {"Leader"},
	"LogAppendTimeMs":             {"LogAppendTime"},
	"LogDir":                      {"Dir"},
	"MaxWaitMs":                   {"MaxWaitMillis"},
	"Mechanisms":                  {"SupportedMechanisms"},
	"MemberMetadata":              {"ProtocolMetadata"},
	"Metadata":                    {"ProtocolMetadata"},
	"Name":                        {"Topic"},
	"NodeEndpoints":               {"Brokers"},
	"PartitionData":               {"Partitions"},
	"PartitionIndex":              {"Partition"},
	"PartitionID":                 {"Partition"},
	"PartitionIndexes":            {"Partitions"},
	"PartitionResult":             {"Partitions"},
	"PartitionResponses":          {"Partitions"},
	"Partitions":                  {"NumPartitions"},
	"PatternType":                 {"ResourcePatternType"},
	"PatternTypeFilter":           {"ResourcePatternType"},
	"PrincipalFilter":             {"Principal"},
	"PartitionSize":               {"Size"},
	"Path":                        {"Dir"},
	"ProtocolData":                {"Protocol"},
	"ProtocolName":                {"Protocol"},
	"RackID":                      {"Rack"},
	"RebalanceTimeoutMs":          {"RebalanceTimeoutMillis"},
	"RecordErrors":                {"ErrorRecords"},
	"Records":                     {"RecordBatches"},
	"ReplicaEpoch":                {"Epoch"},
	"ReplicaID":                   {"ID"},
	"ReplicaNodes":                {"Replicas"},
	"ReplicaElectionResults":      {"Topics"},
	"ResourceName":                {"Name"},
	"ResourceNameFilter":          {"ResourceName"},
	"ResourceType":                {"Type"},
	"ResourceTypeFilter":          {"ResourceType"},
	"Responses":                   {"Topics", "Resources"},
	"Results":                     {"Topics", "Resources", "Groups", "Dirs"},
	"RetentionTimeMs":             {"RetentionTimeMillis"},
	"SessionLifetimeMs":           {"SessionLifetimeMillis"},
	"MaxLifetimeMs":               {"MaxLifetimeMillis"},
	"IssueTimestampMs":            {"IssueTimestamp"},
	"ExpiryTimestampMs":           {"ExpiryTimestamp"},
	"MaxTimestampMs":              {"MaxTimestamp"},
	"RenewPeriodMs":               {"RenewTimeMillis"},
	"ExpiryTimePeriodMs":          {"ExpiryPeriodMillis"},
	"Hmac":                        {"HMAC"},
	"Tokens":                      {"TokenDetails"},
	"SessionTimeoutMs":            {"SessionTimeoutMillis"},
	"SubscribedTopicNames":        {"SubscribedTopics"},
	"Synonyms":                    {"ConfigSynonyms"},
	"TaskOffsetIntervalMs":        {"TaskOffsetIntervalMillis"},
	"ThrottleTimeMs":              {"ThrottleMillis"},
	"TimeoutMs":                   {"TimeoutMillis"},
	"TopicAuthorizedOperations":   {"AuthorizedOperations"},
	"TopicConfigErrorCode":        {"ConfigErrorCode"},
	"TopicConfigs":                {"Configs"},
	"TopicData":                   {"Topics"},
	"TopicName":                   {"Topic"},
	"TopicPartitions":             {"Topics"},
	"TransactionTimeoutMs":        {"TransactionTimeoutMillis"},
	"TransactionalID":             {"TransactionID"},
}

func kmsgName(k reflect.Type, name string) string {
	for _, other := range append([]string{name}, renamed[name]...) {
		if _, ok := k.FieldByName(other); ok {
			return other
		}
	}
	return ""
}
