package cli

import (
	"context"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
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
		t.note("note: existing records stay in their partitions, but most keys get another one, and so lose their order")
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
		t.note("note: compaction will delete all records but the last of each key, and those without a key")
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

func (t *topicAlter) noteExpired(ctx context.Context, cluster *client.Cluster, partitions []client.Partition, millis int64) {
	locations, _ := cluster.LocateTime(ctx, max(time.Now().UnixMilli()-millis, 0), partitions)
	var expired int64
	for _, l := range locations {
		expired += l.Offset - l.Start
	}
	if expired > 0 {
		t.note("note: retention will delete up to %s older than %s",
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
		t.note("note: retention will delete up to %s, because retention.bytes limits each partition to %s",
			bytesize.Approx(float64(excess)), bytesize.Format(float64(limit)))
	}
}

// countOffsets is an upper bound for the records: compacted ones and transaction markers count too.
func countOffsets(partitions []client.Partition) (n int64) {
	for _, p := range partitions {
		n += p.End - p.Start
	}
	return n
}
