package config

import (
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// samples are non-default values that cannot be derived from a setting's type.
var samples = map[string]string{
	"ssl.principal.mapping.rules":       "RULE:CN=(.*)/$1/L",
	"listeners":                         "PLAINTEXT://127.0.0.1:0",
	"advertised.listeners":              "PLAINTEXT://kafka.example:9",
	"listener.security.protocol.map":    "PLAINTEXT:SASL_PLAINTEXT",
	"sasl.enabled.mechanisms":           "PLAIN,SCRAM-SHA-256",
	"credentials.required.for":          "certificate,bearer-token",
	"super.users":                       "User:a;User:b",
	"create.topics":                     "a:1:1",
	"authorizer.class.name":             "acl",
	"http.listen":                       "127.0.0.1:0",
	"compression.type":                  "zstd",
	"log.flush":                         "interval",
	"log.cleanup.policy":                "compact",
	"log.cleaner.min.cleanable.ratio":   "0.25",
	"log.cleaner.io.buffer.load.factor": "0.75",
	"log.message.timestamp.type":        "LogAppendTime",
	"fetch.max.bytes":                   "2048",
	"memory.limit":                      "64MiB",
	"log.segment.bytes":                 "2097152",
	"ssl.enabled.protocols":             "TLSv1.3",
	"controller.listener.names":         "OTHER",

	"group.consumer.assignors":              "range",
	"group.consumer.migration.policy":       "upgrade",
	"group.coordinator.rebalance.protocols": "classic",
	"group.share.assignors":                 "simple",
	"group.streams.assignors":               "sticky",

	"cluster.cache.bytes":       "1GiB",
	"log.retention.total.bytes": "1GiB",
	"cluster.fast.commit.rate":  "1MiB",
	"cluster.fast.commit.for":   "records,offsets",
	"cluster.etcd.endpoints":    "http://localhost:1",
	"cluster.s3.endpoint":       "http://localhost:2",
	"cluster.s3.bucket":         "records",
}

// prerequisites returns the flags without which the sample of a setting is invalid.
func prerequisites(s Setting) []string {
	if s.Key == "quota.scope" {
		return []string{"--quota-model=kafka"}
	}
	if s.Key == "cluster.fast.commit.for" {
		return []string{"--cluster-fast-commit-rate=1MiB"}
	}
	together := []string{"cluster.etcd.endpoints", "cluster.s3.endpoint", "cluster.s3.bucket"}
	if !slices.Contains(together, s.Key) {
		return nil
	}
	flags := []string{"--cluster-s3-credentials-file=keys"}
	for _, key := range together {
		if key != s.Key {
			flags = append(flags, "--"+flagName.Replace(key)+"="+samples[key])
		}
	}
	return flags
}

func sample(s Setting) string {
	if text, ok := samples[s.Key]; ok {
		return text
	}
	if n, _ := strconv.Atoi(s.Default); strings.HasPrefix(s.Key, "group.") && n > 0 && n < math.MaxInt32 {
		return strconv.Itoa(n + 1) // these have narrow ranges
	}
	switch s.Type {
	case TypeChoice:
		return s.Choices[len(s.Choices)-1]
	case TypeBool:
		return fmt.Sprint(s.Default != "true")
	case TypeSize:
		return "8MiB"
	case TypeDuration:
		return "77s"
	}
	return "77"
}

func TestPrecedenceOfEverySetting(t *testing.T) {
	for _, s := range Settings() {
		t.Run(s.Key, func(t *testing.T) {
			text := sample(s)
			check := func(source string, lines ...string) {
				t.Helper()
				want := Value{s.Key, text, source}
				if s.Secret {
					want.Value = hidden
				}
				if !slices.Contains(mustLoad(t, append(lines, prerequisites(s)...)...).Values(), want) {
					t.Errorf("with %q, the values lack %v", lines, want)
				}
			}
			file, variable := fmt.Sprintf("conf> %s: %q", s.Key, text), ""
			check("file conf:1", file)
			for _, name := range append([]string{s.Key}, s.aliases...) {
				check("file conf:1", "conf> "+name+"="+text)
			}
			for _, name := range s.KafkaVariables() {
				weaker := file
				if name == "KAFKA_LOG_FLUSH_SCHEDULER_INTERVAL_MS" {
					weaker = "" // only a fallback for the key in the file
				}
				for _, name := range []string{name, strings.Replace(name, "KAFKA_", "KAFKA_CFG_", 1)} {
					variable = name + "=" + text
					check("variable "+name, weaker, variable)
				}
			}
			own := s.Variable() + "=" + text
			check("variable "+s.Variable(), file, variable, own)
			if !s.Secret {
				check("flag --"+s.Flag(), file, variable, own, "--"+s.Flag()+"="+text)
			}
		})
	}
}

func TestEverySettingChangesTheConfig(t *testing.T) {
	const file = "conf> listeners=PLAINTEXT://:1,OTHER://:2\nlistener.security.protocol.map=OTHER:PLAINTEXT"
	base := mustLoad(t, file)
	for _, s := range Settings() {
		text := sample(s)
		if s.Key == "listener.security.protocol.map" {
			text += ",OTHER:PLAINTEXT"
		}
		got := mustLoad(t, append(prerequisites(s), file, s.Variable()+"="+text)...)
		if reflect.DeepEqual(got.Broker, base.Broker) && got.LogFormat == base.LogFormat {
			t.Errorf("%s=%s changes nothing", s.Key, text)
		}
	}
}

func TestTemplatesHoldTheBrokerDefaults(t *testing.T) {
	if got := mustLoad(t, "conf> "+YAMLTemplate()).NumSet(); got != 0 {
		t.Errorf("the commented template sets %d settings, want 0", got)
	}
	uncommented := regexp.MustCompile(`(?m)^#([a-z])`).ReplaceAllString(YAMLTemplate(), "$1")
	for _, c := range []*Config{mustLoad(t, "conf> "+uncommented), mustLoad(t, strings.Split(EnvTemplate(), "\n")...)} {
		if got, want := c.NumSet(), len(Settings()); got != want {
			t.Errorf("got %d settings, want %d", got, want)
		}
		clear(c.Properties)
		if changed := changedFields("", reflect.ValueOf(Default()), reflect.ValueOf(c.Broker)); changed != nil {
			t.Errorf("documented defaults differ from Default: %q", changed)
		}
	}
}
