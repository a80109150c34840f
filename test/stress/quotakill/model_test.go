package main

import (
	"strings"
	"testing"
)

func TestVerify(t *testing.T) {
	alice, bob := entity{user: "alice"}, entity{user: "bob"}
	one, two := values{"producer_byte_rate": 10_000}, values{"producer_byte_rate": 20_000}
	for _, c := range []struct {
		name           string
		acked, pending map[entity]values
		described      map[entity]values
		applied        int
		dropped        int
		wantErr        string
	}{
		{"acknowledged change recovered", map[entity]values{alice: one}, nil, map[entity]values{alice: one}, 0, 0, ""},
		{"removed values", map[entity]values{alice: {}}, nil, nil, 0, 0, ""},
		{"lost change", map[entity]values{alice: one}, nil, nil, 0, 0, "quota mismatch"},
		{"an older value", map[entity]values{alice: two}, nil, map[entity]values{alice: one}, 0, 0, "quota mismatch"},
		{"a removed value came back", map[entity]values{alice: {}}, nil, map[entity]values{alice: one}, 0, 0, "quota mismatch"},
		{"pending request applied", map[entity]values{alice: one}, map[entity]values{alice: two, bob: two}, map[entity]values{alice: two, bob: two}, 1, 0, ""},
		{"pending request dropped", map[entity]values{alice: one}, map[entity]values{alice: two, bob: two}, map[entity]values{alice: one}, 0, 1, ""},
		{"pending request partially applied", map[entity]values{alice: one}, map[entity]values{alice: two, bob: two}, map[entity]values{alice: two}, 0, 0, "pending"},
		{"unknown entity", map[entity]values{alice: one}, nil, map[entity]values{alice: one, {ip: "::1"}: one}, 0, 0, "unexpected entities"},
	} {
		m := &model{entities: []entity{alice, bob}, acked: c.acked, pending: c.pending}
		got, err := verify([]*model{m}, c.described)
		if c.wantErr != "" {
			if err == nil || !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("%s: got %v, want an error with %q", c.name, err, c.wantErr)
			}
		} else if err != nil || got.applied != c.applied || got.dropped != c.dropped {
			t.Errorf("%s: got %v, %v", c.name, got, err)
		}
	}
}
