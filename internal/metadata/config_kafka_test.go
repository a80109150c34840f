package metadata

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
)

// kafkaConfig is a topic config as Apache Kafka defines it.
type kafkaConfig struct {
	name, value, validator string
	typ                    Type
	synonyms               []string
	internal               bool
}

func kafkaConfigs(t *testing.T) (all []kafkaConfig) {
	t.Helper()
	data, err := os.ReadFile("testdata/kafka-4.4-topic-configs.tsv")
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]Type{"BOOLEAN": Boolean, "STRING": String, "INT": Int, "LONG": Long, "DOUBLE": Double, "LIST": List}
	for line := range strings.Lines(string(data)) {
		if f := strings.Split(strings.TrimSpace(line), "\t"); line[0] != '#' {
			all = append(all, kafkaConfig{name: f[0], typ: types[f[1]], value: f[2], validator: f[3], synonyms: splitList(f[4]), internal: f[5] == "true"})
		}
	}
	if len(all) != len(TopicProperties) {
		t.Fatalf("got %d topic configs, want Kafka's %d", len(TopicProperties), len(all))
	}
	return all
}

func TestTopicConfigsMatchKafka(t *testing.T) {
	numericRange := regexp.MustCompile(`^\[(-?\d+),\.\.\.,?(\d*)\]`)
	for _, k := range kafkaConfigs(t) {
		t.Run(k.name, func(t *testing.T) {
			p, ok := TopicProperty(k.name)
			if !ok || p.Type != k.typ {
				t.Fatalf("got %+v, want type %d", p, k.typ)
			}
			for _, name := range k.synonyms {
				if _, ok := BrokerProperty(name); !ok && name != "log.flush.interval.ms" { // package config describes that one
					t.Errorf("broker synonym %s is missing", name)
				}
			}
			bounds := numericRange.FindStringSubmatch(k.validator)
			if bounds == nil {
				return
			}
			for i, step := range []int64{-1, 1} {
				bound := bounds[i+1]
				if bound == "" {
					continue
				}
				if _, err := p.Parse(bound); err != nil && k.name != "max.decompressed.message.bytes" {
					t.Errorf("the bound %s is rejected: %v", bound, err)
				}
				if got, err := p.Parse(strconv.FormatInt(parseLong(bound)+step, 10)); err == nil {
					t.Errorf("%s is accepted, want the range %s", got, k.validator)
				}
			}
		})
	}
}

func TestKafkaDefaultsAreAcceptedAndChangeNothing(t *testing.T) {
	defaults := map[string]string{}
	for _, k := range kafkaConfigs(t) {
		if !k.internal {
			defaults[k.name] = k.value
		}
	}
	s := openWith(t, Options{NodeID: 1})
	commit(t, s, TopicCreated{Name: "a", ID: kafka.TopicID{1}, Partitions: 1},
		TopicCreated{Name: "b", ID: kafka.TopicID{2}, Partitions: 1, Configs: defaults})
	topics := s.Image().Topics()
	want := topics[0].Settings
	want.ExemptBy = "retention.bytes" // any value of its own exempts a topic from a total retention
	if diff := cmp.Diff(want, topics[1].Settings); diff != "" {
		t.Errorf("explicit defaults change the settings: %s", diff)
	}
	described := map[string]string{}
	for _, e := range s.Image().TopicConfigs(topics[0]) {
		described[e.Value.Name] = e.Text
	}
	if diff := cmp.Diff(defaults, described); diff != "" {
		t.Errorf("described defaults (-want +got): %s", diff)
	}
}

func TestHintsAreAcceptedAndMissingFeaturesRejected(t *testing.T) {
	for config, want := range map[string]bool{
		"unclean.leader.election.enable=true":                                   true,
		"preallocate=true":                                                      true,
		"delete.retention.ms=1000":                                              true,
		"segment.jitter.ms=500":                                                 true,
		"segment.index.bytes=52428800":                                          true,
		"file.delete.delay.ms=1000":                                             true,
		"compression.zstd.level=10":                                             true,
		"min.cleanable.dirty.ratio=0.01":                                        true,
		"internal.segment.bytes=100":                                            true,
		"leader.replication.throttled.replicas=*":                               true,
		"follower.replication.throttled.replicas=0:1,1:1":                       true,
		"leader.replication.throttled.replicas=*,0:1":                           false,
		"leader.replication.throttled.replicas=" + strings.Repeat("0:1,", 9000): false,
		"min.cleanable.dirty.ratio=NaN":                                         false,
		"cleanup.policy=compact":                                                true,
		"remote.storage.enable=TRUE":                                            false,
		"errors.deadletterqueue.group.enable=true":                              true,
		"max.decompressed.message.bytes=1048576":                                false,
	} {
		name, value, _ := strings.Cut(config, "=")
		if _, err := ParseTopicConfig(name, value); (err == nil) != want || !want && kafka.CodeOf(err) != kafka.InvalidConfig {
			t.Errorf("%.80s: got %v, want accepted=%v", config, err, want)
		}
		p, _ := TopicProperty(name)
		for _, s := range p.sources {
			if _, err := ParseProperties(map[string]string{s.property: value}, nil); (err == nil) != want {
				t.Errorf("%s=%s: got %v, want accepted=%v", s.property, value, err, want)
			}
		}
	}
}

// Replay parses stored values again, so a normalized value must parse to itself.
func FuzzTopicConfig(f *testing.F) {
	for i, p := range TopicProperties {
		f.Add(uint8(i), p.Default)
	}
	f.Fuzz(func(t *testing.T, i uint8, value string) {
		p := TopicProperties[int(i)%len(TopicProperties)]
		once, err := p.Parse(value)
		if err != nil {
			return
		}
		if twice, err := p.Parse(once); err != nil || twice != once {
			t.Fatalf("%s=%q: got %q, %v, want %q", p.Name, value, twice, err, once)
		}
	})
}
