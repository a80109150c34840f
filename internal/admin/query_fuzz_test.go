package admin

import (
	"net/url"
	"strings"
	"testing"
)

// FuzzFilter checks that a /v1/quotas query is either parsed completely or rejected.
func FuzzFilter(f *testing.F) {
	for _, q := range []string{"", "user=alice&limit=5", "user=&client_id=%00", "throttled=true", "throttled=maybe", "limit=-1", "limit=99999999999999999999", "user=a&user=b", "x=y", "sort=use&search=a+b", "sort=", "a;b", "%zz", "ip=::1&&"} {
		f.Add(q)
	}
	f.Fuzz(func(t *testing.T, query string) {
		filter, err := parseFilter(query)
		if err != nil {
			return
		}
		values, err := url.ParseQuery(query)
		if err != nil {
			t.Fatalf("accepted a malformed query: %v", err)
		}
		if filter.Limit < 0 || values.Has("limit") != (filter.Limit > 0) {
			t.Errorf("wrong limit %d for %q", filter.Limit, query)
		}
		for name, got := range map[string]*string{"user": filter.User, "client_id": filter.ClientID, "ip": filter.IP} {
			if values.Has(name) != (got != nil) || got != nil && *got != values.Get(name) {
				t.Errorf("wrong %s for %q", name, query)
			}
		}
	})
}

func FuzzOwner(f *testing.F) {
	for _, text := range []string{"", "pool:", "tenant:shop", "user:system:serviceaccount:shop:app", "user:_unowned"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		owner, err := parseOwner(text)
		if err != nil || text == "user:_unowned" {
			return
		}
		if _, name, _ := strings.Cut(text, ":"); owner.IsZero() || owner.Pool+owner.User != name {
			t.Errorf("got %+v for %q", owner, text)
		}
	})
}
