package quota

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// newKafka returns an Enforcer with the kafka model and default windows.
func newKafka() *Enforcer {
	return New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), nil)
}

// parts parses an entity. "user=alice, client-id" is alice with the default client ID.
func parts(text string) []model.Component {
	var all []model.Component
	for part := range strings.SplitSeq(text, ", ") {
		kind, name, named := strings.Cut(part, "=")
		c := model.Component{Type: kind}
		if named {
			c.Name = &name
		}
		all = append(all, c)
	}
	return all
}

// setQuota sets one key of an entity, or removes it if v is 0.
func setQuota(t *testing.T, e *Enforcer, entity, key string, v float64) {
	t.Helper()
	setQuotaAt(t, e, time.Now(), entity, key, v)
}

func setQuotaAt(t *testing.T, e *Enforcer, now time.Time, entity, key string, v float64) {
	t.Helper()
	op := set(key, v)
	if v == 0 {
		op = remove(key)
	}
	r := e.Alter(context.Background(), now, []Alteration{{parts(entity), []model.Op{op}}}, false)[0]
	if r.Err != nil {
		t.Fatalf("%s %s=%g: %v", entity, key, v, r.Err)
	}
}

// limitOf returns the rate of the client's bucket, or 0 if it is unlimited.
func limitOf(c *Client, k model.Kind) float64 {
	b := c.bucket(k)
	if b == nil || !b.IsLimited() {
		return 0
	}
	return b.Rate()
}

// allDescribed formats the result of Describe with one entity per line.
func allDescribed(t *testing.T, e *Enforcer, f model.Filter) string {
	t.Helper()
	return strings.ReplaceAll(described(t, e, f), "; ", "\n")
}

// filter parses text such as "user=alice, client-id default, ip any".
func filter(text string, strict bool) model.Filter {
	f := model.Filter{Strict: strict}
	if text == "" {
		return f
	}
	for part := range strings.SplitSeq(text, ", ") {
		c := model.FilterComponent{Type: part}
		if kind, name, named := strings.Cut(part, "="); named {
			c = model.FilterComponent{Type: kind, Match: model.MatchExact, Name: &name}
		} else if kind, ok := strings.CutSuffix(part, " default"); ok {
			c = model.FilterComponent{Type: kind, Match: model.MatchDefault, Name: nil}
		} else if kind, ok := strings.CutSuffix(part, " any"); ok {
			c = model.FilterComponent{Type: kind, Match: model.MatchAny, Name: nil}
		}
		f.Components = append(f.Components, c)
	}
	return f
}

// codes returns the error codes of results, separated by spaces.
func codes(results []Result) string {
	var all []string
	for _, r := range results {
		all = append(all, fmt.Sprint(int(code(r.Err))))
	}
	return strings.Join(all, " ")
}

var keyOf = map[model.Kind]string{
	model.Produce: kafka.ProducerByteRate, model.Fetch: kafka.ConsumerByteRate,
	model.Request: kafka.RequestPercentage, model.Mutation: kafka.ControllerMutationRate,
}

func withMaxEntities(n int) Options {
	o := DefaultOptions()
	o.MaxEntities = n
	return o
}

// monthOf returns the peaks of some brokers.
func monthOf(brokers ...*Enforcer) *peaks.Month {
	snapshot := func(e *Enforcer) *peaks.Snapshot { return e.PeakSnapshot(peaks.Selection{All: true}) }
	return &peaks.Month{Now: time.Now(), Snapshots: report.Each(brokers, snapshot)}
}

func summaryOf(e *Enforcer) peaks.Summary { return e.Summarize(monthOf(e)) }
