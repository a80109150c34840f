package integration

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

// topicFixture is a topic inferred from a recorded exchange.
type topicFixture struct {
	name       string
	id         kafka.TopicID // as recorded
	byID       bool          // the exchange has only the ID
	needsKeys  bool          // a record was rejected for having no key
	codes      []kafka.Code
	partitions int32
	ends       map[int32]int64 // log end offset by partition
	timestamps map[int32]int64 // timestamp of the last record by partition, in ms
}

// configs returns topic configs that reproduce a recorded error.
func (t *topicFixture) configs() []message.CreateTopicsConfig {
	switch {
	case slices.Contains(t.codes, kafka.MessageTooLarge):
		return []message.CreateTopicsConfig{{Name: "max.message.bytes", Value: new("60")}}
	case slices.Contains(t.codes, kafka.PolicyViolation) || t.needsKeys:
		return []message.CreateTopicsConfig{{Name: "cleanup.policy", Value: new("compact")}}
	case slices.Contains(t.codes, kafka.InvalidTimestamp):
		return []message.CreateTopicsConfig{{Name: "message.timestamp.before.max.ms", Value: new("1")}, {Name: "message.timestamp.after.max.ms", Value: new("1")}}
	}
	return nil
}

// absentTopicCodes are the errors that do not imply that a topic exists.
var absentTopicCodes = []kafka.Code{kafka.UnknownTopicOrPartition, kafka.InvalidTopic, kafka.TopicAuthorizationFailed, kafka.UnknownTopicID, kafka.InvalidRequest}

// exists reports whether the topic existed on the recorded broker.
func (t *topicFixture) exists() bool {
	return slices.ContainsFunc(t.codes, func(c kafka.Code) bool {
		return !slices.Contains(absentTopicCodes, c) || c == kafka.UnknownTopicOrPartition && t.byID
	})
}

// topicsOf infers the topics of an exchange. resp may be nil.
func topicsOf(req, resp codec.Message) []*topicFixture {
	var found topicSet
	if resp != nil {
		found.add(reflect.ValueOf(resp), true)
	}
	found.add(reflect.ValueOf(req), resp == nil)
	for _, t := range found.all {
		t.amend(req)
	}
	return found.all
}

type topicSet struct{ all []*topicFixture }

// add collects the topics in v. If inferState is set, v also determines whether they
// exist and what they contain.
func (all *topicSet) add(v reflect.Value, inferState bool) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			all.add(v.Elem(), inferState)
		}
	case reflect.Slice:
		for i := range v.Len() {
			all.add(v.Index(i), inferState)
		}
	case reflect.Struct:
		if isTopic(v) {
			all.topic(v, inferState)
			return
		}
		for i := range v.NumField() {
			all.add(v.Field(i), inferState)
		}
	}
}

func isTopic(v reflect.Value) bool {
	name := v.Type().Name()
	if kind := v.FieldByName("ResourceType"); kind.IsValid() {
		return kind.Int() == int64(kafka.ResourceTopic) && strings.Contains(name, "Config")
	}
	return strings.HasSuffix(name, "Topic") || strings.HasSuffix(name, "TopicResult") || name == "CreatePartitionsResponseResult"
}

func (all *topicSet) topic(v reflect.Value, inferState bool) {
	t := all.find(textOf(v, "Name", "Topic", "TopicName", "ResourceName"), idOf(v))
	if inferState {
		t.scan(v)
		if len(t.codes) == 0 {
			t.codes = append(t.codes, kafka.NoError)
		}
	}
}

func (all *topicSet) find(name string, id kafka.TopicID) *topicFixture {
	for _, t := range all.all {
		if name != "" && t.name == name || !id.IsZero() && t.id == id {
			if t.id.IsZero() {
				t.id = id
			}
			return t
		}
	}
	byID := name == ""
	if byID {
		name = fmt.Sprintf("recorded-%d", len(all.all))
	}
	t := &topicFixture{name: name, id: id, byID: byID, partitions: 1, ends: map[int32]int64{}, timestamps: map[int32]int64{}}
	all.all = append(all.all, t)
	return t
}

// scan collects error codes, partitions and end offsets from a response.
func (t *topicFixture) scan(v reflect.Value) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			t.scan(v.Index(i))
		}
	case reflect.Struct:
		t.partition(v)
		t.needsKeys = t.needsKeys || strings.Contains(textOf(v, "BatchIndexErrorMessage"), "without key")
		for i := range v.NumField() {
			if code, ok := v.Field(i).Interface().(kafka.Code); ok && v.Type().Field(i).Name == "ErrorCode" {
				t.codes = append(t.codes, code)
			}
			t.scan(v.Field(i))
		}
	}
}

func (t *topicFixture) partition(v reflect.Value) {
	index, ok := intOf(v, "PartitionIndex", "Partition", "Index", "PartitionID")
	if code := v.FieldByName("ErrorCode"); !ok || code.IsValid() && slices.Contains(absentTopicCodes, code.Interface().(kafka.Code)) {
		return
	}
	t.partitions = max(t.partitions, int32(index)+1)
	if end, ok := intOf(v, "HighWatermark", "Offset", "LowWatermark", "EndOffset"); ok {
		t.ends[int32(index)] = end
	}
	if stamp, ok := intOf(v, "Timestamp"); ok && stamp >= 0 {
		t.timestamps[int32(index)] = stamp
		t.ends[int32(index)]++ // the offset is that of a record, not the log end
	}
}

// amend applies API-specific corrections to the inferred state.
func (t *topicFixture) amend(req codec.Message) {
	switch m := req.(type) {
	case *message.CreateTopicsRequest:
		if !slices.Contains(t.codes, kafka.TopicAlreadyExists) {
			t.codes = nil
		}
	case *message.CreatePartitionsRequest:
		for _, topic := range m.Topics {
			if topic.Name == t.name && slices.Contains(t.codes, kafka.NoError) {
				t.partitions = topic.Count - 1
			}
		}
	case *message.FetchRequest:
		if len(t.codes) == 0 {
			t.codes = []kafka.Code{kafka.NoError} // incremental fetches omit unchanged topics
		}
	case *message.MetadataRequest:
		if slices.Contains(t.codes, kafka.LeaderNotAvailable) {
			t.codes = nil // the request auto-creates the topic
		}
	}
}

// replaceIDs maps the topic IDs in req through ids and reports whether any changed.
func replaceIDs(req codec.Message, ids map[kafka.TopicID]kafka.TopicID) (replaced bool) {
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Slice:
			for i := range v.Len() {
				walk(v.Index(i))
			}
		case reflect.Struct:
			for i := range v.NumField() {
				walk(v.Field(i))
			}
		case reflect.Array:
			if id, ok := v.Interface().(kafka.TopicID); ok && ids[id] != (kafka.TopicID{}) {
				v.Set(reflect.ValueOf(ids[id]))
				replaced = true
			}
		}
	}
	walk(reflect.ValueOf(req))
	return replaced
}

func textOf(v reflect.Value, fields ...string) string {
	for _, field := range fields {
		switch f := v.FieldByName(field); {
		case !f.IsValid():
		case f.Kind() == reflect.String:
			return f.String()
		case f.Kind() == reflect.Pointer && !f.IsNil():
			return f.Elem().String()
		}
	}
	return ""
}

func idOf(v reflect.Value) kafka.TopicID {
	if f := v.FieldByName("TopicID"); f.IsValid() {
		return f.Interface().(kafka.TopicID)
	}
	return kafka.TopicID{}
}

func intOf(v reflect.Value, fields ...string) (int64, bool) {
	for _, field := range fields {
		if f := v.FieldByName(field); f.IsValid() && f.CanInt() {
			return f.Int(), true
		}
	}
	return 0, false
}
