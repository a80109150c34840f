package integration

import (
	"encoding/json"
	"fmt"
	"testing"

	"kaasd/internal/admin"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

func TestThrottledUserIsVisibleAmongTenThousand(t *testing.T) {
	t.Parallel()
	const users, throttled = 10_000, "user-9999"
	b, _ := startWithCredentials(t, credentials(t, account{throttled, "pw", kafka.ScramUnknown}))
	var entries []message.AlterClientQuotasEntry
	for i := range users {
		entries = append(entries, entry(fmt.Sprint("user-", i), set(kafka.ProducerByteRate, 10)))
	}
	dial(t, b.Plain).alterAll(1, false, entries...)
	scrape(t, b) // idle users take every slot

	producer := dialAs(t, b.SASL, throttled, "pw")
	size := producer.send(9, produceRequest("t", -1, batch(5000)))
	producer.read(&message.ProduceResponse{})
	metrics := scrape(t, b)
	for name, want := range map[string]float64{"kaasd_quota_entity_throttled_requests_total": 1, "kaasd_quota_entity_bytes_total": float64(size)} {
		if got := metrics.sum(name, "user", throttled); got != want {
			t.Errorf("%s = %g, want %g", name, got, want)
		}
	}

	_, body := httpGet(t, b, "/v1/quotas?sort=throttle&limit=20")
	var top admin.Quotas
	if err := json.Unmarshal([]byte(body), &top); err != nil {
		t.Fatal(err)
	}
	if len(top.Entities) != 20 || *top.Entities[0].Entity.User != throttled || top.Summary.Entities != users {
		t.Errorf("got %s, want 20 of %d entities with %s first", body, users, throttled)
	}
}
