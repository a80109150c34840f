package demo

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/kafka"
)

func TestMeterExcludesBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var idle, unlimited, limited meter
		for _, size := range []int{10_000, 1000, 1000} {
			for _, m := range []*meter{&unlimited, &limited} {
				m.OnBrokerE2E(kgo.BrokerMetadata{}, int16(kafka.KeyProduce), kgo.BrokerE2E{BytesWritten: 4 + size})
			}
			limited.OnBrokerThrottle(kgo.BrokerMetadata{}, time.Second, true)
			time.Sleep(time.Second)
		}
		for m, want := range map[*meter]float64{&idle: 0, &unlimited: 6000, &limited: 1000} {
			if got, _ := m.read(); got != want {
				t.Errorf("got %v B/s, want %v", got, want)
			}
		}
	})
}

func TestResultCheck(t *testing.T) {
	for r, want := range map[Result]string{
		{Limit: 100, Measured: 100, ThrottledSeconds: 1}: "",
		{Limit: 100, Measured: 120, ThrottledSeconds: 1}: "bob: 120 B/s is not within 10% of 100 B/s",
		{Limit: 100, Measured: 50, ThrottledSeconds: 1}:  "bob: 50 B/s is not within 10% of 100 B/s",
		{Limit: 100, Measured: 100}:                      "bob: never throttled",
		{Measured: 1 << 30}:                              "",
		{ThrottledSeconds: 1}:                            "bob: throttled for 1 s without an enforced quota",
		{Records: 7, Fetched: 6}:                         "bob: fetched 6 of 7 records",
	} {
		r.User = "bob"
		if got := r.check(); got != want {
			t.Errorf("%+v: got %q, want %q", r, got, want)
		}
	}
}

func TestNamespaceCheck(t *testing.T) {
	topics, read, stored := []string{"orders"}, []string{"order from shop"}, []string{"shop.orders"}
	for _, n := range []Namespace{
		{"shop", topics, read, stored, true},
		{"shop", append(topics, "demo-bob"), read, stored, false},
		{"shop", topics, append(read, "order from bank"), stored, false},
		{"shop", topics, read, nil, false},
	} {
		if err := n.Check(); (err == nil) != n.OK {
			t.Errorf("%+v: got %v", n, err)
		}
	}
}
