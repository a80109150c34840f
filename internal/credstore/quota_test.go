package credstore

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

func TestModeAndBurstConcernOnlyByteRates(t *testing.T) {
	const produce, request = kafka.ProducerByteRate, kafka.RequestPercentage
	for text, want := range map[string]User{
		`"producerByteRate":1,"mode":"enforce"`:  {Quotas: map[string]float64{produce: 1}},
		`"requestPercentage":5,"mode":"observe"`: {Quotas: map[string]float64{request: 5}},
		`"burst":"1m","producerByteRate":1`:      {Quotas: map[string]float64{produce: 1}, Rates: &tenant.Rates{Produce: 1, Burst: time.Minute}},
		`"mode":"observe","producerByteRate":1,"consumerByteRate":2,"requestPercentage":5`: {
			Quotas: map[string]float64{request: 5}, Rates: &tenant.Rates{Produce: 1, Fetch: 2, Observe: true},
		},
	} {
		s, _, err := Parse([]byte(user(`,"quotas":{` + text + `}`)))
		if err != nil {
			t.Fatal(err)
		}
		got := s.Users["a"]
		if diff := cmp.Diff([]any{want.Quotas, want.Rates}, []any{got.Quotas, got.Rates}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", text, diff)
		}
	}
}
