package server

import "testing"

func TestLogGroupIsPeerNetwork(t *testing.T) {
	for host, want := range map[string]string{
		"2001:db8::1": "2001:db8::/64", "2001:db8::2:3": "2001:db8::/64", "192.0.2.7": "192.0.2.7/32",
		"::ffff:192.0.2.7": "192.0.2.7/32", "pipe": "pipe",
	} {
		if got := logGroup(host); got != want {
			t.Errorf("logGroup(%q) = %s, want %s", host, got, want)
		}
	}
}
