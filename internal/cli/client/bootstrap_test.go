package client

import "testing"

func TestOnlyABrokersOwnAddressIsExtended(t *testing.T) {
	three := []string{"b1:9092", "b2:9092", "b3:9092"}
	for _, tt := range []struct {
		bootstrap string
		brokers   []string
		want      string
	}{
		{"b2:9092", three, "b2:9092,b1:9092,b3:9092"},
		{"B2.:9092", three, "B2.:9092,b1:9092,b3:9092"},
		{"gone:9092,b3:9092", three, "gone:9092,b3:9092,b1:9092,b2:9092"},
		{"service:9092", three, "service:9092"},
		{"b1:19092", three, "b1:19092"},
		{"lb:9092", []string{"lb:9092", "lb:9092"}, "lb:9092"},
		{"localhost:1", []string{"127.0.0.1:1"}, "localhost:1"},
		{"localhost:1", []string{"[::1]:1", "[::1]:2"}, "localhost:1,[::1]:2"},
		{"g:1", []string{"a:1", "b:1", "c:1", "d:1", "e:1", "f:1", "g:1"}, "g:1,a:1,b:1,c:1,d:1"},
	} {
		if got := withOtherBrokers(tt.bootstrap, tt.brokers); got != tt.want {
			t.Errorf("%s among %s: got %s, want %s", tt.bootstrap, tt.brokers, got, tt.want)
		}
	}
}
