package topicapi_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// runWithMutationRate runs f in virtual time with a default controller_mutation_rate and
// the given number of one-second windows.
func runWithMutationRate(t *testing.T, rate float64, windows int, f func(t *testing.T, r *Fixture), opts ...func(*Setup)) {
	t.Helper()
	w := model.DefaultWindows()
	w.MutationNum = windows
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, append(opts, func(s *Setup) { s.Windows = &w })...)
		r.Set(Entry("user", kafka.ControllerMutationRate, rate))
		f(t, r)
	})
}

// mutationStep is one CreateTopics request and its expected result.
type mutationStep struct {
	after      time.Duration
	version    int16
	partitions []int32
	want       string
}

// TestMutationVectors checks the token bucket of KIP-599 through CreateTopics.
func TestMutationVectors(t *testing.T) {
	const strict, permissive = 7, 5
	for _, c := range []struct {
		name    string
		rate    float64
		windows int
		steps   []mutationStep
	}{
		{"strict", 2, 10, []mutationStep{
			{0, strict, []int32{30}, "0, 0 ms"}, {0, strict, []int32{30}, "89, 5000 ms"}, {5 * time.Second, strict, []int32{30}, "0, 0 ms"}}},
		{"permissive", 2, 10, []mutationStep{
			{0, permissive, []int32{30}, "0, 5000 ms"}, {0, permissive, []int32{30}, "0, 20000 ms"}}},
		{"permissive, more", 10, 10, []mutationStep{
			{0, permissive, []int32{90}, "0, 0 ms"}, {0, permissive, []int32{90}, "0, 8000 ms"}, {0, permissive, []int32{90}, "0, 17000 ms"},
			{5 * time.Second, strict, []int32{1}, "89, 12000 ms"}}},
		{"to the millisecond", 2, 11, []mutationStep{
			{0, strict, []int32{30}, "0, 0 ms"}, {0, strict, []int32{30}, "89, 4000 ms"},
			{3999 * time.Millisecond, strict, []int32{1}, "89, 1 ms"}, {time.Millisecond, strict, []int32{1}, "0, 0 ms"}}},
		{"strict, two topics", 2, 11, []mutationStep{{0, strict, []int32{30, 1}, "0 89, 4000 ms"}}},
		{"permissive, two topics", 2, 11, []mutationStep{{0, permissive, []int32{30, 1}, "0 0, 4500 ms"}}},
		{"debt within a request", 2, 11, []mutationStep{{0, 6, []int32{30, 1, 1}, "0 89 89, 4000 ms"}, {4 * time.Second, 6, []int32{1, 1}, "0 89, 500 ms"}}},
		{"tokens are capped at the burst", 2, 11, []mutationStep{{time.Hour, strict, []int32{22, 1, 1}, "0 0 89, 500 ms"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			runWithMutationRate(t, c.rate, c.windows, func(t *testing.T, r *Fixture) {
				p := r.Connect(PlainListener)
				for i, step := range c.steps {
					time.Sleep(step.after)
					if got := p.Create(step.version, step.partitions...); got != step.want {
						t.Errorf("step %d: %s, want %s", i, got, step.want)
					}
				}
			})
		})
	}
}

// TestMutationByVersion checks from which version each API rejects a client in debt.
func TestMutationByVersion(t *testing.T) {
	for _, c := range []struct {
		key     kafka.APIKey
		strict  int16
		request func(version int16) codec.Message
	}{
		{kafka.KeyCreateTopics, 6, func(int16) codec.Message {
			return &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{NewTopic("x", 4, 1)}}
		}},
		{kafka.KeyDeleteTopics, 5, func(v int16) codec.Message {
			if v < 6 {
				return &message.DeleteTopicsRequest{TopicNames: []string{"a"}}
			}
			return &message.DeleteTopicsRequest{Topics: ByName("a")}
		}},
		{kafka.KeyCreatePartitions, 3, func(int16) codec.Message {
			return &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "a", Count: 8}}}
		}},
	} {
		api := APIOf(c.key)
		for v := api.Min; v <= api.Max; v++ {
			t.Run(fmt.Sprintf("%s v%d", c.key, v), func(t *testing.T) {
				runWithMutationRate(t, 2, 11, func(t *testing.T, r *Fixture) {
					r.Topic("a", 4)
					p := r.Connect(PlainListener)
					p.Create(7, 24) // 2 beyond the burst
					before := r.Metadata.Image()
					got := p.Mutation(c.key, v, c.request(v))
					want := "0, 3000 ms" // 4 more
					if v >= c.strict {
						want = "89, 1000 ms"
					}
					if got != want {
						t.Errorf("%s, want %s", got, want)
					}
					if changed := r.Metadata.Image() != before; changed != (v < c.strict) {
						t.Errorf("the metadata changed: %v", changed)
					}
				})
			})
		}
	}
}

// Invalid and validate_only requests are not charged.
func TestMutationsThatFailAreFree(t *testing.T) {
	runWithMutationRate(t, 2, 11, func(t *testing.T, r *Fixture) {
		r.Topic("there", 2)
		r.Topic("secret", 30)
		r.Authorizer = AllowList{"CREATE CLUSTER:kafka-cluster", "ALTER TOPIC:there", "DELETE TOPIC:there", "DELETE TOPIC:nowhere"}
		p := r.Connect(PlainListener)
		for _, c := range []struct {
			name    string
			key     kafka.APIKey
			version int16
			req     codec.Message
			want    string
		}{
			{"invalid topics", kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{
				NewTopic("there", 50, 1), NewTopic("a b", 50, 1), NewTopic("x", 50, 3), NewTopic("y", 50, 1, "no.such=1"), NewTopic("z", 0, 1)}}, "36 17 38 40 37, 0 ms"},
			{"validate-only topics", kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{ValidateOnly: true, Topics: []message.CreateTopicsTopic{NewTopic("x", 500, 1)}}, "0, 0 ms"},
			{"invalid partitions", kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{
				{Name: "there", Count: 1}, {Name: "secret", Count: 500}, {Name: "nowhere", Count: 500}}}, "37 29 29, 0 ms"},
			{"validate-only partitions", kafka.KeyCreatePartitions, 3, &message.CreatePartitionsRequest{ValidateOnly: true,
				Topics: []message.CreatePartitionsTopic{{Name: "there", Count: 500}}}, "0, 0 ms"},
			{"invalid deletions", kafka.KeyDeleteTopics, 6, &message.DeleteTopicsRequest{Topics: ByName("secret", "nowhere")}, "29 3, 0 ms"},
			{"the bucket is still full", kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{
				NewTopic("p", 21, 1), NewTopic("q", 1, 1), NewTopic("r", 1, 1), NewTopic("s", 1, 1)}}, "0 0 0 89, 500 ms"},
		} {
			if got := p.Mutation(c.key, c.version, c.req); got != c.want {
				t.Errorf("%s: %s, want %s", c.name, got, c.want)
			}
		}
	})
}

// Both added and deleted partitions are charged.
func TestMutationsAreCounted(t *testing.T) {
	runWithMutationRate(t, 2, 11, func(t *testing.T, r *Fixture) {
		r.Topic("a", 10)
		p := r.Connect(PlainListener)
		grow := &message.CreatePartitionsRequest{Topics: []message.CreatePartitionsTopic{{Name: "a", Count: 20}}}
		if got := p.Mutation(kafka.KeyCreatePartitions, 2, grow); got != "0, 0 ms" { // 12 are left
			t.Error(got)
		}
		if got := p.Mutation(kafka.KeyDeleteTopics, 4, &message.DeleteTopicsRequest{TopicNames: []string{"a"}}); got != "0, 4000 ms" {
			t.Error(got)
		}
	})
}

// Auto-creation is charged. A client in debt gets no topic and no throttle.
func TestAutoCreationIsCharged(t *testing.T) {
	runWithMutationRate(t, 2, 11, func(t *testing.T, r *Fixture) {
		p := r.Connect(PlainListener)
		request := func(names ...string) (codes []kafka.Code) {
			got := p.Send(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: Named(names...), AllowAutoTopicCreation: true})
			resp := got.Message.(*message.MetadataResponse)
			if got.Mute != nil || resp.ThrottleTimeMs != 0 {
				t.Errorf("muted for %v, %d ms", got.Muted(), resp.ThrottleTimeMs)
			}
			for _, topic := range resp.Topics {
				codes = append(codes, topic.ErrorCode)
			}
			return codes
		}
		if diff := cmp.Diff([]kafka.Code{0, 0, 3, 17}, request("a", "b", "c", "d e")); diff != "" {
			t.Error(diff)
		}
		time.Sleep(4*time.Second - time.Millisecond)
		if diff := cmp.Diff([]kafka.Code{0, 0, 3}, request("a", "b", "c")); diff != "" {
			t.Error(diff)
		}
		time.Sleep(time.Millisecond)
		if diff := cmp.Diff([]kafka.Code{0}, request("c")); diff != "" {
			t.Error(diff)
		}
	}, func(s *Setup) { s.Properties = map[string]string{"num.partitions": "15"} })
}

func TestMutationIsPerUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t, WithKafkaModel, WithUsers)
		r.Set(Entry("user", kafka.ControllerMutationRate, 2.0))
		if got := r.ConnectAs("alice").Create(7, 30, 1); got != "0 89, 4000 ms" {
			t.Error(got)
		}
		if got := r.Connect(PlainListener).Create(7, 22, 1); got != "0 0, 0 ms" {
			t.Errorf("another user: %s", got)
		}
	})
}
