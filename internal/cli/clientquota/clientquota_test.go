package clientquota

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEntityFormats(t *testing.T) {
	for _, tt := range []struct {
		entity      Entity
		text, flags string
	}{
		{User("alice"), "user alice", "--user alice"},
		{Entity{{"client-id", new("c 1")}, {"user", new("a")}}, "user a, client-id c 1", "--user a --client-id 'c 1'"},
		{Entity{{"client-id", nil}}, "client-default", "--client-default"},
		{Entity{{"ip", new("::1")}}, "ip ::1", "--ip ::1"},
		{User("a, client-id c"), `user "a, client-id c"`, "--user 'a, client-id c'"},
		{Entity{{"client-id-prefix", new("p")}, {"user", nil}}, "user-default, client-id-prefix p", "--user-default --client-id-prefix p"},
	} {
		if text, flags := tt.entity.String(), tt.entity.Flags(); text != tt.text || flags != tt.flags {
			t.Errorf("got %q and %q, want %q and %q", text, flags, tt.text, tt.flags)
		}
	}
}

func TestDiff(t *testing.T) {
	produce, fetch, request := Produce.Name, Fetch.Name, Request.Name
	alice, bob, carol := User("alice"), User("bob"), User("carol")
	current := []Quota{{bob, Values{produce: 1, request: 2}}, {carol, Values{produce: 5}}}
	removeCarol := Alteration{carol, []Change{{produce, new(5.0), nil}}}
	for _, tt := range []struct {
		name    string
		desired []Quota
		replace bool
		want    []Alteration
	}{
		{"empty", nil, false, nil},
		{"unchanged", current, true, nil},
		{"merge", []Quota{{bob, Values{produce: 3}}, {alice, Values{produce: 7}}}, false,
			[]Alteration{{alice, []Change{{produce, nil, new(7.0)}}}, {bob, []Change{{produce, new(1.0), new(3.0)}}}}},
		{"replace", []Quota{{bob, Values{fetch: 9, produce: 1}}}, true,
			[]Alteration{{bob, []Change{{fetch, nil, new(9.0)}, {request, new(2.0), nil}}}, removeCarol}},
		{"replace with nothing", nil, true,
			[]Alteration{{bob, []Change{{produce, new(1.0), nil}, {request, new(2.0), nil}}}, removeCarol}},
	} {
		if diff := cmp.Diff(tt.want, Diff(current, tt.desired, tt.replace)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
