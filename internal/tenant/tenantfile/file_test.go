package tenantfile

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/tenant/stored"
)

const sampleFile = `version: 1
tenants:
  - name: "007"
    users: ["null", "*", "no", "a: b", "#c"]
    weight: 1.50
  - name: shop
    users: [shop, shop.*]
    admins: [shop]
    prefix: shop.
    produce: 20MiB
    request: 50%
    max_groups: 10
`

func keysOf(tenants []*stored.Tenant) map[string]map[string]string {
	keys := map[string]map[string]string{}
	for _, t := range tenants {
		keys[t.Name] = t.Configs
	}
	return keys
}

func TestFileKeepsValuesAsWritten(t *testing.T) {
	tenants, err := Parse([]byte(sampleFile))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]map[string]string{
		"007": {"users": "null,*,no,a: b,#c", "weight": "1.50"},
		"shop": {
			"users": "shop,shop.*", "admins": "shop", "prefix": "shop.", "produce": "20MiB", "request": "50%", "max_groups": "10",
		},
	}
	if diff := cmp.Diff(want, keysOf(tenants)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

const sampleWithDefaults = `$schema: schema.json
version: 2
tenants:
  - &team {name: shop, namespace: true, produce: 20MiB}
  - {name: ads, <<: [{produce: 1MiB}, *team], admins: []}
  - {name: pods, users: ["system:serviceaccount:pods:*"]}
  - {name: rates, prefix: ""}
`

func TestVersion2AddsTheDefaultsOfCreate(t *testing.T) {
	tenants, err := Parse([]byte(sampleWithDefaults))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]map[string]string{
		"shop":  {"users": "shop,shop.*", "admins": "shop", "prefix": "shop.", "namespace": "true", "produce": "20MiB"},
		"ads":   {"users": "ads,ads.*", "prefix": "ads.", "namespace": "true", "produce": "1MiB"},
		"pods":  {"users": "system:serviceaccount:pods:*", "prefix": "pods."},
		"rates": {"users": "rates,rates.*"},
	}
	if diff := cmp.Diff(want, keysOf(tenants)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestExportTurnsOffTheDefaultsThatATenantLacks(t *testing.T) {
	tenants, err := Parse([]byte("tenants: [{name: a, users: [a], prefix: a.}, {name: b, users: [b]}]"))
	if err != nil {
		t.Fatal(err)
	}
	const wantYAML = `version: 2
tenants:
  - name: a
    users: [a]
    admins: []
    prefix: a.
  - name: b
    users: [b]
    admins: []
    prefix: ""
`
	if got, err := YAML(tenants); got != wantYAML || err != nil {
		t.Errorf("got %s, %v, want %s", got, err, wantYAML)
	}
	const wantJSON = `{"tenants":[{"admins":[],"name":"a","prefix":"a.","users":["a"]},` +
		`{"admins":[],"name":"b","prefix":"","users":["b"]}],"version":2}`
	if got, err := json.Marshal(Document(tenants)); string(got) != wantJSON || err != nil {
		t.Errorf("got %s, %v, want %s", got, err, wantJSON)
	}
	for _, exported := range []string{wantYAML, wantJSON} {
		again, err := Parse([]byte(exported))
		if diff := cmp.Diff(keysOf(tenants), keysOf(again)); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", exported, err, diff)
		}
	}
}

func TestFileErrorsNameTheLineAndCause(t *testing.T) {
	const shop = "tenants:\n- name: shop\n  users: [shop]\n"
	for text, want := range map[string]string{
		"":                                           "the file is empty",
		"- name: shop":                               "line 1: expected keys such as version and tenants",
		"version: 3\ntenants: []":                    "line 1: version must be 1 or 2",
		"version: 1":                                 "tenants must be a list",
		"pools: []":                                  "line 1: unknown key pools",
		"tenants:\n- users: [a]":                     "line 2: the tenant has no name",
		"tenants:\n- name: Shop":                     `line 2: the tenant name "Shop"`,
		"tenants:\n- name: shop":                     "line 2: users: a tenant needs users",
		shop + "  prodcue: 1MiB":                     "line 4: unknown key prodcue (did you mean",
		shop + "  produce: fast":                     `line 4: produce: invalid value "fast"`,
		shop + "  produce:":                          "line 4: produce has no value",
		shop + "  produce: [1MiB]":                   "line 4: produce: expected a single value",
		shop + "  users: [b]":                        "line 4: users appears twice",
		shop + "  namespace: true":                   "line 4: namespace: a namespace needs a prefix",
		shop + `  admins: ["CN=a,O=b"]`:              "line 4: admins: \"CN=a,O=b\" contains a comma",
		shop + "  admins:\n  - a\n   - b":            `line 5: admins: "a - b" is one value`,
		shop + "- {name: shop, users: [b]}":          "line 4: tenant shop is already defined in line 2",
		shop + "---\ntenants: [{name: b, users: b}]": "document",

		"tenants: [{name: a, namespace: true}]":         `begin the file with "version: 2"`,
		"version: 2\ntenants: [{name: a, produce: ''}]": `line 2: produce: invalid value ""`,
		"version: 2\ntenants: [{name: a, users: []}]":   "a tenant needs users",
		shop + "  <<: {prodcue: 1MiB}":                  "line 4: unknown key prodcue",
		shop + "  <<: small":                            "line 4: expected keys",

		"version: 1\nquotas: [{user: a, produce: 1MiB}]":             "use it for quota.policy.file",
		`{"version": 1, "pools": [{"name": "a", "users": ["a"]}]}`:   "use it for quota.policy.file",
		`{"version": 1, "users": [{"username": "a", "quotas": {}}]}`: "a kaasd credentials file",
		`{"quotas": [{"entity": []}]}`:                               "kaasd quota import",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// FuzzParse checks that both forms of an export give the same tenants again.
func FuzzParse(f *testing.F) {
	f.Add(sampleFile)
	f.Add(sampleWithDefaults)
	f.Add(`{"tenants":[{"name":"a","users":"[a, b]","max_storage":"1GiB"}]}`)
	f.Add("tenants:\n- &a {name: a, users: [a]}\n- {<<: *a, name: b}")
	f.Add("tenants: [{name: a, users: ['<<', '~', '-'], admins: [], prefix: '-'}]")
	f.Fuzz(func(t *testing.T, text string) {
		tenants, err := Parse([]byte(text))
		if err != nil {
			return
		}
		asYAML, err := YAML(tenants)
		if err != nil {
			t.Fatal(err)
		}
		asJSON, err := json.Marshal(Document(tenants))
		if err != nil {
			t.Fatal(err)
		}
		for _, exported := range []string{asYAML, string(asJSON)} {
			again, err := Parse([]byte(exported))
			if diff := cmp.Diff(keysOf(tenants), keysOf(again)); err != nil || diff != "" {
				t.Errorf("%s: %v (-want +got):\n%s", exported, err, diff)
			}
		}
	})
}
