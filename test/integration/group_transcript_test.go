package integration

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/harness"
)

var recordKafka = flag.Bool("record-kafka", false, "record the responses in the group transcript from Apache Kafka")

const groupTranscript = "testdata/group-protocols.txt"

// immediateAssignment makes every heartbeat return an up-to-date assignment.
var immediateAssignment = []string{
	"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
	"group.consumer.assignment.interval.ms=0", "group.streams.assignment.interval.ms=0",
}

// uncomparedFields hold prose, opaque counters and documented differences.
var uncomparedFields = []string{"ErrorMessage", "StatusDetail", "AuthorizedOperations", "EndpointInformationEpoch", "TopologyDescriptionRequired"}

// Each request of the transcript gets the response that Apache Kafka gave.
func TestGroupProtocolsMatchKafka(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile(groupTranscript)
	noErrors(t, err)
	p := dial(t, transcriptBroker(t))
	created := call[message.CreateTopicsResponse](p, 7, &message.CreateTopicsRequest{TimeoutMs: 60_000, Topics: []message.CreateTopicsTopic{
		{Name: "t", NumPartitions: 2, ReplicationFactor: 1}, {Name: "u", NumPartitions: 1, ReplicationFactor: 1}}})
	id := created.Topics[0].TopicID.String()

	lines := strings.Split(string(data), "\n")
	for i, line := range lines {
		if line == "wait" && *recordKafka {
			time.Sleep(5 * time.Second)
		}
		request, ok := strings.CutPrefix(line, "> ")
		if !ok {
			continue
		}
		got := "< " + strings.ReplaceAll(p.exchangeText(strings.ReplaceAll(request, "$T", id)), id, "$T")
		if !*recordKafka && got != lines[i+1] {
			t.Errorf("%s:%d:\n got %s\nwant %s", groupTranscript, i+1, got, lines[i+1])
		}
		lines[i+1] = got
	}
	if *recordKafka {
		noErrors(t, os.WriteFile(groupTranscript, []byte(strings.Join(lines, "\n")), 0o600))
	}
}

func transcriptBroker(t *testing.T) (address string) {
	if !*recordKafka {
		return brokertest.Start(t, func(c *broker.Config) {
			for _, property := range immediateAssignment {
				name, value, _ := strings.Cut(property, "=")
				c.Properties[name] = value
			}
		}).Plain
	}
	k := harness.RunKafka(t, harness.QuickJVM, append(immediateAssignment, "offsets.topic.num.partitions=1")...)
	p := dial(t, k.Address)
	noErrors(t, k.WaitUntil(func() bool {
		return call[message.FindCoordinatorResponse](p, 0, &message.FindCoordinatorRequest{Key: "g"}).ErrorCode == kafka.NoError
	}))
	return k.Address
}

// exchangeText sends a request given as "API VERSION JSON" and formats the response.
func (p *rawClient) exchangeText(request string) string {
	parts := strings.SplitN(request, " ", 3)
	api := message.APIs()[slices.IndexFunc(message.APIs(), func(a message.API) bool { return a.Name == parts[0] })]
	req, resp := api.NewRequest(), api.NewResponse()
	decoder := json.NewDecoder(strings.NewReader(parts[2]))
	decoder.DisallowUnknownFields()
	version, err := strconv.Atoi(parts[1])
	if err == nil {
		err = decoder.Decode(req)
	}
	if err != nil {
		p.t.Fatalf("%s: %v", request, err)
	}
	p.send(int16(version), req)
	p.read(resp)
	return formatNonZero(reflect.ValueOf(resp))
}

// formatNonZero omits zero fields and sorts lists. Empty lists differ from null ones.
func formatNonZero(v reflect.Value) string {
	var items []string
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !value.IsZero() && !slices.Contains(uncomparedFields, field.Name) {
				items = append(items, field.Name+":"+formatNonZero(value))
			}
		}
		return "{" + strings.Join(items, " ") + "}"
	case reflect.Slice:
		for i := range v.Len() {
			items = append(items, formatNonZero(v.Index(i)))
		}
		slices.Sort(items)
		return fmt.Sprint(items)
	}
	return fmt.Sprint(v)
}
