package topiccmd

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/configunit"
)

// noteEffects says what the changes do to the records that the topic has. It omits a note whose
// figures the client may not read.
func (t *topicAlter) noteEffects(ctx context.Context, cluster *client.Cluster, name string, changes []topicChange) {
	partitions, _ := cluster.SelectPartitions(ctx, name, nil)
	if countOffsets(partitions) == 0 {
		return
	}
	next := map[string]string{}
	for _, c := range changes {
		if c.New != nil {
			next[c.Key] = *c.New
		}
	}
	if next[partitionsKey] != "" {
		t.Note("note: existing records stay in their partitions, but most keys get another one, and so lose their order")
	}
	if len(next) == 0 || len(next) == 1 && next[partitionsKey] != "" {
		return
	}
	configs, _ := cluster.TopicConfigs(ctx, name)
	value := func(key string) string {
		if text, changed := next[key]; changed {
			return text
		}
		return client.FindConfig(configs, key).Value
	}
	starts := func(policy string) bool {
		return strings.Contains(value("cleanup.policy"), policy) && !strings.Contains(client.FindConfig(configs, "cleanup.policy").Value, policy)
	}
	if starts("compact") {
		t.Note("note: compaction will delete all records but the last of each key, and those without a key")
	}
	limit := func(key string) (int64, bool) {
		n, err := strconv.ParseInt(value(key), 10, 64)
		old, oldErr := strconv.ParseInt(client.FindConfig(configs, key).Value, 10, 64)
		keepsMore := oldErr == nil && old >= 0 && n >= old
		isNew := next[key] != "" && !keepsMore
		isNew = isNew || starts("delete")
		return n, err == nil && n >= 0 && isNew && strings.Contains(value("cleanup.policy"), "delete")
	}
	if millis, ok := limit("retention.ms"); ok {
		t.noteExpired(ctx, cluster, partitions, millis)
	}
	if bytes, ok := limit("retention.bytes"); ok {
		t.noteExcess(ctx, cluster, partitions, bytes)
	}
}

// noteFlushConfigs says if the configs try to save syncs, as they would on Kafka, and cannot.
func noteFlushConfigs(a *app.App, ctx context.Context, cluster *client.Cluster, configs client.Configs) {
	keys := slices.DeleteFunc([]string{"flush.messages", "flush.ms"}, func(key string) bool { return configs[key] == nil })
	if len(keys) > 0 && tenantadmin.PeekOwnStatus(ctx, cluster).SyncsAlways {
		a.Note("note: setting %s does not make a topic faster: with log.flush=always, the broker syncs every write "+
			"before it acknowledges it (let producers send without waiting, or several records at once)", strings.Join(keys, " and "))
	}
}

func (t *topicAlter) noteExpired(ctx context.Context, cluster *client.Cluster, partitions []client.Partition, millis int64) {
	locations, _ := cluster.LocateTime(ctx, max(time.Now().UnixMilli()-millis, 0), partitions)
	var expired int64
	for _, l := range locations {
		expired += l.Offset - l.Start
	}
	if expired > 0 {
		t.Note("note: retention will delete up to %s older than %s",
			output.Count(int(expired), "record that is", "records that are"), configunit.Format("retention.ms", strconv.FormatInt(millis, 10)))
	}
}

func (t *topicAlter) noteExcess(ctx context.Context, cluster *client.Cluster, partitions []client.Partition, limit int64) {
	sizes, _ := cluster.Sizes(ctx, partitions)
	var excess int64
	for _, size := range sizes {
		excess += max(size-limit, 0)
	}
	if excess > 0 {
		t.Note("note: retention will delete up to %s, because retention.bytes limits each partition to %s",
			bytesize.Approx(float64(excess)), bytesize.Format(float64(limit)))
	}
}

// noteEndedExemption says if the changes put the topic under a total retention.
func (t *topicAlter) noteEndedExemption(ctx context.Context, cluster *client.Cluster, name string, changes []topicChange) {
	totals, _ := cluster.TopicTotals(ctx, name)
	total := totals[name]
	if total == nil || total.Covers() || total.Observed {
		return
	}
	policy, own := configsAfter(ctx, cluster, name, changes)
	if !total.WithConfigs(policy, own).Covers() {
		return
	}
	t.Note("note: topic %s loses its exemption from %s, which can then delete its records and those of other large topics "+
		"(keep it exempt with --config retention.bytes=-1)", name, total)
	topics, _ := cluster.TopicsWithSizes(ctx)
	i := slices.IndexFunc(topics, func(topic client.Topic) bool { return topic.Name == name })
	if i >= 0 && topics[i].Size != nil {
		t.Note("note: topic %s holds %s", name, bytesize.Approx(float64(*topics[i].Size)))
	}
	covered, unsized, err := tenantadmin.CoveredBytes(ctx, cluster, *total)
	if err == nil && len(unsized) == 0 {
		t.Note("note: the total already covers %s in other topics", bytesize.Approx(float64(covered)))
	}
}

// configsAfter returns the effective cleanup.policy of a topic after the changes, and its own configs.
func configsAfter(ctx context.Context, cluster *client.Cluster, name string, changes []topicChange) (string, client.Configs) {
	const policyKey = "cleanup.policy"
	current, _ := cluster.TopicConfigs(ctx, name)
	own := client.Configs{}
	for _, c := range current {
		if c.Source == "topic" {
			own[c.Key] = &c.Value
		}
	}
	for _, c := range changes {
		own[c.Key] = c.New
	}
	policy, isListed := own[policyKey]
	switch {
	case !isListed:
		return client.FindConfig(current, policyKey).Value, own
	case policy != nil:
		return *policy, own
	}
	// The policy returns to the broker's value, which a new topic shows.
	defaults, _ := cluster.ValidateTopic(ctx, client.Topic{Name: name + "-defaults", Partitions: 1, Replicas: -1}, nil)
	return cmp.Or(defaults[policyKey], "delete"), own
}

// countOffsets is an upper bound for the records: compacted ones and transaction markers count too.
func countOffsets(partitions []client.Partition) (n int64) {
	for _, p := range partitions {
		n += p.End - p.Start
	}
	return n
}
