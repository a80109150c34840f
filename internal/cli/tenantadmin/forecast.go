package tenantadmin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/codec"
	"kaasd/internal/tenant"
	"kaasd/internal/tenant/stored"
)

const (
	// forecastTopics keeps the request for their configs within the size of the status allowance.
	forecastTopics = 32
	// forecastHorizon bounds a forecast for topics that keep their records forever.
	forecastHorizon = 365 * 24 * time.Hour
)

// Forecast says when a tenant reaches its max_storage, because the default retention keeps too much.
type Forecast struct {
	Topic     string  // the largest that has the default retention, by the caller's name for it
	Rate      float64 // bytes per second, of the whole tenant
	Limit     int64
	Left      time.Duration
	Retention time.Duration // with which Rate fills half of Limit
}

// ForecastStorage returns nil unless t is heading for its max_storage. It is only advice, so it
// also returns nil if a request fails.
func ForecastStorage(ctx context.Context, c *client.Cluster, t *stored.Tenant, s Status) *Forecast {
	storage := s.resource(tenant.Storage)
	f := &Forecast{Limit: storage.Limit}
	for _, r := range s.Rates {
		if r.Quota == "produce" {
			f.Rate = r.Rate
		}
	}
	if t.TotalRetention > 0 || t.Prefix == "" || f.Limit == 0 || f.Rate*forecastHorizon.Seconds() < float64(f.Limit) {
		return nil
	}
	timeFor := func(bytes int64) time.Duration { return time.Duration(float64(bytes) / f.Rate * float64(time.Second)) }
	f.Left = timeFor(max(f.Limit-storage.Used, 0))
	f.Retention = max(timeFor(f.Limit/2), time.Second)

	topics := largestTopics(ctx, c, t, s)
	configs := c.ConfigsOfTopics(ctx, topics)
	var kept float64
	for _, topic := range topics {
		byTime, bySize := keptByDefault(configs[topic.Name], topic.Partitions, f.Rate)
		if byTime > float64(f.Limit) {
			f.Topic = cmp.Or(f.Topic, topic.Name)
			kept += bySize
		}
	}
	if kept <= float64(f.Limit) {
		return nil
	}
	return f
}

// keptByDefault returns the bytes that the broker's retention.ms and retention.bytes let a topic
// keep. Both are 0 for a topic that deletes no records, or that sets a retention of its own.
func keptByDefault(configs []client.TopicConfig, partitions int32, rate float64) (byTime, bySize float64) {
	age, size := client.FindConfig(configs, "retention.ms"), client.FindConfig(configs, "retention.bytes")
	deletes := strings.Contains(client.FindConfig(configs, "cleanup.policy").Value, "delete")
	if !deletes || age.Source == "topic" || size.Source == "topic" {
		return 0, 0
	}
	bound := func(config client.TopicConfig) float64 {
		if value, err := strconv.ParseFloat(config.Value, 64); err == nil && value >= 0 {
			return value
		}
		return math.Inf(1)
	}
	return rate * bound(age) / 1000, float64(partitions) * bound(size)
}

// largestTopics returns topics of t, except those that are known to be empty. Without sizes, it
// returns the first by name.
func largestTopics(ctx context.Context, c *client.Cluster, t *stored.Tenant, s Status) []client.Topic {
	list := c.TopicsWithSizes
	if s.needsAllowance() { // which does not cover the request for sizes
		list = c.Topics
	}
	names := NamespaceOf(ctx, c).Namespace()
	topics, _ := list(ctx) // see ForecastStorage
	topics = slices.DeleteFunc(topics, func(topic client.Topic) bool {
		name := topic.Name
		if names != nil {
			name = names.Inward(codec.TopicName, name)
		}
		isEmpty := topic.Size != nil && *topic.Size == 0
		return isEmpty || !strings.HasPrefix(name, t.Prefix)
	})
	size := func(topic client.Topic) int64 { return *cmp.Or(topic.Size, new(int64)) }
	slices.SortStableFunc(topics, func(x, y client.Topic) int { return cmp.Compare(size(y), size(x)) })
	return topics[:min(len(topics), forecastTopics)]
}

// needsAllowance reports whether a member's ordinary connection might be closed or throttled.
func (s Status) needsAllowance() bool {
	connections := s.resource(tenant.Connections)
	most := cmp.Or(connections.FairLimit, connections.Limit)
	if most > 0 && connections.Used+2 > most { // a command takes up to two
		return true
	}
	return slices.ContainsFunc(s.Applications, func(a stored.ApplicationStatus) bool {
		return a.ThrottledBy != nil && a.ThrottledBy.Quota == "request"
	})
}

func (s Status) resource(r tenant.Resource) stored.ResourceStatus {
	for _, status := range s.Resources {
		if status.Resource == r.String() {
			return status
		}
	}
	return stored.ResourceStatus{}
}
