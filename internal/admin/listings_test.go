package admin

import (
	"regexp"
	"testing"
)

func TestListingsSearchSortAndLimit(t *testing.T) {
	d := fakeDeps()
	d.Topics = func() []Topic { return []Topic{{Name: "logs.web"}, {Name: "Logs.App"}, {Name: "orders", SizeBytes: 9}} }
	d.Groups = func() []Group { return []Group{{Name: "audit", Lag: 1}, {Name: "billing", Lag: 2}} }
	for target, want := range map[string]string{
		"/v1/topics":                 `"matched":3,.*"orders".*"Logs.App".*"logs.web"`,
		"/v1/topics?search=APP+logs": `"matched":1,.*"Logs.App"`,
		"/v1/topics?search=absent":   `"matched":0,"topics":\[\]`,
		"/v1/topics?limit=0":         `must be a positive integer`,
		"/v1/groups?limit=1":         `"matched":2,"groups":\[{"name":"billing"[^{]*$`,
		"/v1/groups?user=alice":      `unknown parameter "user"`,
	} {
		if got := body(t, doRequest(t, Options{}, d, "GET", target)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s, want a match of %s", target, got, want)
		}
	}
}
