package topiccopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/compare"
	"kaasd/internal/cli/exit"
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
	t.unfinished = isCopying(t.previous)
	t.keptMore = t.unfinished && client.FindConfig(t.previous, "retention.ms").Value == unbounded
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
		isMarked := config.Key == "retention.ms" && config.Value == unbounded // see markLongerRetention
		return ok && config.Value != want && !isMarked
	})
}

// markLongerRetention spells "no limit" another way during the copy of a topic that is to keep more
// than its source. whileCopying hides the topic's retention, so after an interruption nothing else
// tells a forgotten --config from an unchanged retention.
func (c *Copy) markLongerRetention(t *Topic) {
	keepsMore := len(t.targetCleanup.configsShortenedBy(t.sourceCleanup)) > 0
	if keepsMore && c.setsRetention() && t.during["retention.ms"] != nil {
		t.during["retention.ms"] = new(unbounded)
	}
}

// setsRetention reports whether --config or --delete-config decides how long records stay.
func (c *Copy) setsRetention() bool {
	return slices.ContainsFunc([]string{"cleanup.policy", "retention.ms", "retention.bytes"}, func(key string) bool {
		_, given := c.Configs[key]
		return given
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
		if changes && old.Source == "topic" && old.Value != values[old.Key] && !t.unfinished {
			c.Notef("note: topic %s loses its %s=%s (keep it with --config)", t.Target, old.Key, old.Value)
		}
	}
	t.batchBytes = maxBatchBytes
	if limit, err := strconv.Atoi(values["max.message.bytes"]); err == nil {
		t.batchBytes = min(t.batchBytes, limit-record.HeaderSize)
	}

	if err := c.validateConfigs(ctx, t, own); err != nil || len(c.rejected) > 0 {
		return values, err
	}
	return values, c.validateWhileCopying(ctx, t)
}

// validate checks that the target would create the topic with the configs, or alter it.
func (c *Copy) validate(ctx context.Context, t *Topic, configs client.Configs) error {
	if t.existing > 0 {
		return c.Target.AlterTopicConfigs(ctx, t.Target, configs, true)
	}
	_, err := c.Target.ValidateTopic(ctx, t.request(), configs)
	return err
}

// validateWhileCopying fails if the target takes the topic's own configs, but not those of whileCopying.
func (c *Copy) validateWhileCopying(ctx context.Context, t *Topic) error {
	const remedy = "a topic needs that value during the copy, whatever --config says; copy to this cluster with MirrorMaker 2"
	return client.WithRemedy(c.validate(ctx, t, t.during), remedy, kerr.InvalidConfig, kerr.PolicyViolation)
}

// validateConfigs adds the configs that the target rejects to c.rejected. A broker names only the
// first, so each is then tried alone.
func (c *Copy) validateConfigs(ctx context.Context, t *Topic, configs client.Configs) error {
	if t.existing > 0 {
		configs = t.after
	}
	err := c.validate(ctx, t, configs)
	if !errors.Is(err, kerr.InvalidConfig) {
		return err
	}
	err = client.WithRemedy(err, "change it with --config, or leave it out with --delete-config", kerr.InvalidConfig)
	for key, value := range configs {
		if c.rejected[key] == nil {
			alone := c.validate(ctx, t, client.Configs{key: value})
			if !errors.Is(alone, kerr.InvalidConfig) {
				continue
			}
			c.rejected[key] = alone
		}
		err = nil
	}
	return err
}

// rejectedConfigs reports what validateConfigs has found in all topics.
func (c *Copy) rejectedConfigs() error {
	if len(c.rejected) == 0 {
		return nil
	}
	var errs []error
	flags := ""
	for _, key := range slices.Sorted(maps.Keys(c.rejected)) {
		errs = append(errs, c.rejected[key])
		flags += " --delete-config " + key
	}
	advice := fmt.Errorf("change them with --config, or leave them out with%s (both apply to each topic of the command)", flags)
	return exit.Wrap(exit.Rejected, errors.Join(append(errs, advice)...))
}
