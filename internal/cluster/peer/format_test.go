package peer

import (
	"net"
	"net/http"
	"os"
	"testing"

	"kaasd/internal/kafka"
)

func TestAdvertisedAddress(t *testing.T) {
	hostname, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	tests := []struct{ configured, bound, want string }{
		{"", "127.0.0.1", "127.0.0.1:4000"},
		{"", "::1", "[::1]:4000"},
		{"", "::", hostname + ":4000"},
		{"kaasd-0:9095", "::", "kaasd-0:9095"},
		{"kaasd-0:0", "::", "kaasd-0:4000"},
		{"kaasd-0", "::", ""},
	}
	for _, tt := range tests {
		got, err := advertisedAddress(tt.configured, &net.TCPAddr{IP: net.ParseIP(tt.bound), Port: 4000})
		if got != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("advertisedAddress(%q, %s) = %q, %v, want %q", tt.configured, tt.bound, got, err, tt.want)
		}
	}
}

func FuzzParseResponse(f *testing.F) {
	body, err := encode(failure{kafka.NotCoordinator, "shard 3 moved"})
	if err != nil {
		f.Fatal(err)
	}
	for _, status := range []int{http.StatusOK, statusFailed, http.StatusNotFound} {
		f.Add(status, body)
	}
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		if err := parseResponse(status, body, new(failure)); err == nil && status != http.StatusOK {
			t.Errorf("status %d was taken for success", status)
		}
	})
}
