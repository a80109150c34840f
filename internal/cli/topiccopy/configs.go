package topiccopy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/bytesize"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/compare"
	"kaasd/internal/codec/record"
)

const (
	unbounded = "9223372036854775807"
	// maxBatchBytes is below the smallest segment.bytes, and the size of a default fetch.
	maxBatchBytes = 1_000_000
)

// whileCopying are the configs under which a topic takes and keeps every record as it is.
var whileCopying = map[string]string{
	"cleanup.policy":                      "delete",
	"retention.ms":                        "-1",
	"retention.bytes":                     "-1",
	"max.message.bytes":                   "104857600", // our encoder may compress a record less than its producer's
	"message.timestamp.type":              "CreateTime",
	"message.timestamp.before.max.ms":     unbounded,
	"message.timestamp.after.max.ms":      unbounded,
	"message.timestamp.difference.max.ms": unbounded, // before Kafka 4.0
}

// inheritedConfigs returns the configs that an existing target has without its own. A value is
// empty if it is unknown.
func (c *Copy) inheritedConfigs(ctx context.Context, t *Topic) (defaults map[string]string, err error) {
	t.previous, err = c.Target.TopicConfigs(ctx, t.Target)
	// A config's synonyms omit log.retention.hours, so only a new topic shows the defaults.
	probe := client.Topic{Name: t.Target + "-defaults", Partitions: 1, Replicas: -1}
	ofNewTopic, _ := c.Target.ValidateTopic(ctx, probe, nil) // a permission or a limit can prevent it
	defaults = map[string]string{}
	for _, config := range t.previous {
		defaults[config.Key] = config.Value
		if config.Source == "topic" {
			defaults[config.Key] = ofNewTopic[config.Key]
		}
	}
	return defaults, err
}

// isCopying reports whether a topic has the configs of whileCopying.
func isCopying(configs []client.TopicConfig) bool {
	return !slices.ContainsFunc(configs, func(config client.TopicConfig) bool {
		want, ok := whileCopying[config.Key]
		return ok && config.Value != want
	})
}

// planConfigs chooses the configs of a topic during and after the copy, and returns the values
// that it will have in the end. defaults are those that it inherits on the target.
func (c *Copy) planConfigs(ctx context.Context, t *Topic, source []client.TopicConfig, defaults map[string]string) (map[string]string, error) {
	own := client.Configs{}
	for _, s := range source {
		namesBrokers := strings.HasSuffix(s.Key, ".throttled.replicas")
		otherDefault := slices.Contains(compare.DataConfigs, s.Key) && s.Value != defaults[s.Key]
		if !namesBrokers && (s.Source == "topic" || otherDefault) {
			own[s.Key] = &s.Value
		}
	}
	maps.Copy(own, c.Configs)
	maps.DeleteFunc(own, func(_ string, value *string) bool { return value == nil })

	t.during = maps.Clone(own)
	t.after = maps.Clone(own)
	for key, value := range whileCopying {
		if _, known := defaults[key]; known {
			t.during[key] = &value
			t.after[key] = own[key]
		}
	}
	values := maps.Clone(defaults)
	for key, value := range own {
		values[key] = *value
	}
	values["cleanup.policy"] = cmp.Or(values["cleanup.policy"], "delete") // Kafka's defaults stand for unknown ones
	values["retention.ms"] = cmp.Or(values["retention.ms"], "604800000")
	for _, old := range t.previous {
		_, changes := t.after[old.Key]
		if changes && old.Source == "topic" && old.Value != values[old.Key] && !isCopying(t.previous) {
			c.Notef("note: topic %s loses its %s=%s (keep it with --config)", t.Target, old.Key, old.Value)
		}
	}
	t.batchBytes = maxBatchBytes
	if limit, err := strconv.Atoi(values["max.message.bytes"]); err == nil {
		t.batchBytes = min(t.batchBytes, limit-record.HeaderSize)
	}

	var err error
	if t.existing > 0 {
		err = c.Target.AlterTopicConfigs(ctx, t.Target, t.after, true)
	} else {
		_, err = c.Target.ValidateTopic(ctx, t.request(), own)
	}
	return values, client.WithRemedy(err, "change it with --config, or leave it out with --delete-config", kerr.InvalidConfig)
}

// checkRetention fails if a topic with the given configs would delete copied records. Retention
// deletes from the start of a log, so the first record decides.
func (c *Copy) checkRetention(ctx context.Context, d Description, configs map[string]string) error {
	if c.AllowExpired || !strings.Contains(configs["cleanup.policy"], "delete") {
		return nil
	}
	limit := func(key string) (int64, bool) {
		n, err := strconv.ParseInt(configs[key], 10, 64)
		return n, err == nil && n >= 0
	}
	deletes := func(key, what string) error {
		return fmt.Errorf("%s=%s would delete records of the copy: %s (keep them with --config %s=-1, or pass --allow-expired)",
			key, configs[key], what, key)
	}
	maxBytes, bySize := limit("retention.bytes")
	maxAge, byAge := limit("retention.ms")
	for _, p := range d.Partitions {
		size, known := d.Sizes[p.Index]
		if bySize && !known {
			err := c.Source.Read(ctx, p, p.Start, func(b record.Batch) error {
				size += b.Size()
				return nil
			})
			if err != nil {
				return err
			}
		}
		if bySize && size > maxBytes {
			return deletes("retention.bytes", fmt.Sprintf("%s has %s", p, bytesize.Approx(float64(size))))
		}
		if !byAge {
			continue
		}
		err := readRecords(ctx, c.Source, p, p.Start, func(first record.Record, _ record.Codec) error {
			if first.Timestamp < 0 || time.Now().UnixMilli()-first.Timestamp <= maxAge {
				return errEnough
			}
			return deletes("retention.ms", fmt.Sprintf("%s begins at %s", p, time.UnixMilli(first.Timestamp).UTC().Format(time.RFC3339)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
