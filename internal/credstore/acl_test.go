package credstore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/input/watch"
)

const aclUsers = `"users":[
	{"username":"b","authType":"tls","tlsCN":"b","acls":[{"resource":{"type":"topic","name":"replaced"},"operation":"All"}]},
	{"acls":[
		{"resource":{"type":"topic","name":"orders"},"operations":["Read","Describe","Read"]},
		{"resource":{"type":"topic","name":"orders"},"operation":"Read"},
		{"resource":{"type":"group","name":"app-","patternType":"prefix"},"operation":"Read","type":"deny","host":"10.0.0.0/8"},
		{"resource":{"type":"cluster","name":"main","patternType":"prefix"},"operation":"IdempotentWrite"}
	],"username":"a","authType":"external"},
	{"username":"b","authType":"tls","tlsCN":"b","acls":[{"resource":{"type":"transactionalId","name":"*"},"operation":"Write"}]}]`

func TestACLs(t *testing.T) {
	want := []string{
		"ALLOW User:a from * to READ TOPIC:orders LITERAL",
		"ALLOW User:a from * to DESCRIBE TOPIC:orders LITERAL",
		"DENY User:a from 10.0.0.0/8 to READ GROUP:app- PREFIXED",
		"ALLOW User:a from * to IDEMPOTENT_WRITE CLUSTER:kafka-cluster LITERAL",
		"ALLOW User:b from * to WRITE TRANSACTIONAL_ID:* LITERAL",
	}
	for _, text := range []string{`{"version":2,` + aclUsers + `}`, `{` + aclUsers + `,"version":2}`} {
		s, _, err := Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, a := range s.ACLs {
			got = append(got, a.String())
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("ACLs (-want +got):\n%s", diff)
		}
	}
}

func TestACLsAreNeverIgnored(t *testing.T) {
	for _, text := range []string{user(`,"ACL":[]`), user(`,"authorization":{}`), `{"version":1,` + aclUsers + `}`, `{"users":[],"acls":[]}`} {
		if _, _, err := Parse([]byte(text)); !strings.Contains(fmt.Sprint(err), `"version": 2`) {
			t.Errorf("%s: got %v, want an error that names the version", text, err)
		}
	}
}

func TestNameThatMayMatchNothingIsReported(t *testing.T) {
	for resource, want := range map[string]string{
		`"type":"topic","name":"*"`:                            "",
		`"type":"topic","name":"shop.","patternType":"prefix"`: "",
		`"type":"topic","name":".","patternType":"prefix"`:     "",
		`"type":"group","name":"a, b"`:                         "",
		`"type":"topic","name":"shop.*"`:                       `"shop.*" has no wildcard`,
		`"type":"group","name":"*","patternType":"prefix"`:     `"*" has no wildcard`,
		`"type":"topic","name":"a,b"`:                          `"a,b" matches no topic`,
		`"type":"transactionalId","name":"a "`:                 `"a " begins or ends with a space`,
	} {
		rules := `[{"resource":{` + resource + `},"operation":"All","type":"deny"}]`
		s, warnings, err := Parse([]byte(`{"version":2,"users":[{"username":"a","authType":"tls","tlsCN":"a","acls":` + rules + `}]}`))
		if err != nil || len(s.ACLs) != 1 {
			t.Fatalf("%s: got %v, want one ACL", resource, err)
		}
		if (len(warnings) == 0) != (want == "") || !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("%s: got the warnings %v, want %q", resource, warnings, want)
		}
		if err := CheckACLs([]byte(rules)); err != nil {
			t.Errorf("%s: a warning became the error %v", resource, err)
		}
	}
}

func TestChangedACLsAreAudited(t *testing.T) {
	path := file(t)
	write(t, path, withACL(onCluster+`"operation":"Describe"`))
	fx := open(t, path)
	write(t, path, withACL(onCluster+`"operation":"Alter"`))
	fx.store.Reload(watch.TriggerWatch)
	if got := fx.logs.FilterMessage("ACL added").All(); len(got) != 1 || !strings.Contains(fmt.Sprint(got[0].ContextMap()), "to ALTER") {
		t.Errorf("got %v, want one line with the new ACL", got)
	}
}

func TestACLsCountAgainstTheBudget(t *testing.T) {
	rules := strings.Repeat(onCluster+`"operations":["Read","Write"]},{`, 1000)
	text := []byte(withACL(rules + onCluster + `"operation":"All"`))
	if _, _, err := parseWithin(text, 1<<20); err == nil || !strings.Contains(err.Error(), "memory budget") {
		t.Errorf("got %v, want an error about the memory budget", err)
	}
}

// A value that CheckACLs accepts is valid in a file, and gives only valid ACLs.
func FuzzCheckACLs(f *testing.F) {
	f.Add(`[{"resource":{"type":"topic","name":"t","patternType":"prefix"},"operations":["Read"],"type":"deny","host":"::1"}]`)
	f.Add(`null`)
	f.Fuzz(func(t *testing.T, acls string) {
		if CheckACLs([]byte(acls)) != nil {
			return
		}
		s, _, err := Parse([]byte(`{"version":2,"users":[{"username":"a","authType":"tls","acls":` + acls + `}]}`))
		if err != nil {
			t.Fatal(err)
		}
		for _, a := range s.ACLs {
			if err := a.Check(); err != nil {
				t.Error(err)
			}
		}
	})
}
