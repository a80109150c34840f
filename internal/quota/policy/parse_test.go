package policy

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

const deployDir = "../../../deploy/policy/"

func parse(text string) (*Policy, error) {
	return Parse("p", []byte(text), func(kafka.Entity, string, float64) error { return nil })
}

func example(t testing.TB) string {
	data, err := os.ReadFile(deployDir + "example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func validateSchema(t *testing.T, text string) error {
	var value any
	if err := yaml.Unmarshal([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return jsonschema.NewCompiler().MustCompile(deployDir + "schema.json").Validate(value)
}

func TestParseExample(t *testing.T) {
	want := &Policy{
		Quotas: map[kafka.Entity]map[string]float64{
			{ClientID: kafka.Named("loader")}:                      {kafka.ProducerByteRate: 5 << 20},
			{User: kafka.EntityName{Present: true, Default: true}}: {kafka.ConsumerByteRate: 20 << 20},
		},
		Broker: tenant.Rates{Produce: 100 << 20, Fetch: 200 << 20},
		Pools: []Pool{
			{
				Name: "analytics", Users: []Pattern{"bi", "etl-*"}, Topics: []Pattern{"analytics.*"},
				Produce: 20 << 20, Burst: time.Minute, Request: 50, Weight: 3,
				Max: tenant.Amounts{
					tenant.Storage: 200 << 30, tenant.Partitions: 2000, tenant.Groups: 500, tenant.TransactionalIDs: 1000,
					tenant.Connections: 200,
				},
			},
			{
				Name: "batch", ClientIDs: []Pattern{"batch-*"},
				Fetch: 10 << 20, Observe: true, Weight: 1,
			},
		},
		Topics: []Topic{{"logs.*", tenant.Rates{Produce: 10 << 20}}},
		Exempt: Selector{Users: []Pattern{"admin"}},
	}
	for _, text := range []string{example(t), "\ufeff---\n" + strings.ReplaceAll(example(t), "\n", "\r\n") + "---\n"} {
		if got, err := parse(text); err != nil || !cmp.Equal(got, want) {
			t.Errorf("error %v, (-want +got):\n%s", err, cmp.Diff(want, got))
		}
	}
	if err := validateSchema(t, example(t)); err != nil {
		t.Error(err)
	}
}

func TestNamesAreKeptAsWritten(t *testing.T) {
	for _, text := range []string{
		"version: 1\nexempt: {client_ids: &names [007, no, a/\U0001F600], users: *names}",
		"\t" + `{"version":1,"exempt":{"users":["007","no","a\/\ud83d\ude00"]}}`,
	} {
		if p, err := parse(text); err != nil || !cmp.Equal(p.Exempt.Users, []Pattern{"007", "no", "a/\U0001F600"}) {
			t.Errorf("%s: got %+v, %v", text, p, err)
		}
	}
}

func TestParserAndSchemaRejectMistakes(t *testing.T) {
	for text, want := range map[string]string{
		"pool: []":                                 "pool: unknown key (did you mean pools?)",
		"pools:":                                   "pools: expected a list (for none, write pools: [])",
		"quotas:\n# - {user: a, produce: 1}":       "quotas: expected a list (for none, write quotas: [])",
		"broker: {}":                               "broker: produce or fetch is required",
		"broker: {produce: 0}":                     "broker.produce: must be between",
		"broker: {produce: 10Mbit}":                "broker.produce: expected bytes per second",
		"broker: {fetch: 1, mode: dry}":            `broker.mode: "dry": expected enforce or observe`,
		"pools: [{name: a}]":                       "pools[0]: users or client_ids is required",
		"pools: [{users: [a]}]":                    "pools[0]: name is required",
		"exempt: {users: []}":                      "exempt.users: the list is empty",
		"exempt: {users: [a*b]}":                   `exempt.users[0]: "*" is allowed only at the end`,
		"topics: [{name: ^a, fetch: 1}]":           "topics[0].name: expected a topic name",
		"quotas: [{produce: 1}]":                   "quotas[0]: user, client_id, ip or",
		"quotas: [{user: a, fetch: 1, mode: dry}]": `quotas[0].mode: "dry": expected enforce or observe`,
		"quotas: [{user: a, fetch: 1, burst: 1d}]": `quotas[0].burst: "1d": must be between 100ms and 1h`,
		"quotas: [{user: a}]":                      "quotas[0]: produce, fetch,",
		"quotas: [{user: a*, produce: 1}]":         "quotas[0].user: quotas do not support prefixes",

		"quotas: [{user: a, user_default: true, fetch: 1}]":    "quotas[0].user_default: a name and its default",
		"pools: [{name: a, users: [a], weight: -1}]":           "pools[0].weight: expected a number above zero",
		"pools: [{name: a, users: [a], max_connections: 1.5}]": "pools[0].max_connections: must be a whole number",

		"quotas: [{client_id_prefix: a*, fetch: 1}]":                      "quotas[0].client_id_prefix: write the prefix without *",
		"quotas: [{client_id: a, client_id_prefix: a, fetch: 1}]":         "quotas[0].client_id_prefix: client_id_prefix cannot be combined",
		"quotas: [{client_id_prefix: a, client_default: true, fetch: 1}]": "quotas[0].client_default: client_id_prefix cannot be combined",

		"broker: {produce: 1, burst: 2s}":                     "broker.burst: unknown key",
		"broker: {fair_budgets: maybe}":                       "broker.fair_budgets: expected true or false",
		"topics: [{name: a, fetch: 1, burst: 1x}]":            `topics[0].burst: "1x": expected a duration`,
		"pools: [{name: a, users: [a], burst: 60}]":           "pools[0].burst: expected a duration with a unit",
		"pools: [{name: a, users: [a], request: 0}]":          "pools[0].request: expected a number above zero",
		"pools: [{name: a, users: [a], topics: []}]":          "pools[0].topics: the list is empty",
		"pools: [{name: a, users: [a], topics: [a b]}]":       "pools[0].topics[0]: expected a topic name",
		"pools: [{name: a, users: [a], max_storage: 1GiB/s}]": "pools[0].max_storage: expected a size",
		"pools: [{name: a, users: [a], max_groups: 0}]":       "pools[0].max_groups: expected a number above zero (omit the key for the default)",
		"pools: [{name: a, users: [a], max_groups: '1,000'}]": "pools[0].max_groups: expected a number above zero (write it without a comma, as in 1000 or 1.5)",
	} {
		text = "version: 1\n" + text
		if _, err := parse(text); err == nil || !strings.HasPrefix(err.Error(), "p:2: "+want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
		if validateSchema(t, text) == nil {
			t.Errorf("the schema accepts %s", text)
		}
	}
}

func TestParseRejectsMalformedFiles(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing":                   "p: the file is empty",
		"{}":                          "p:1: version: missing",
		"version: 2":                  "p:1: version: this kaasd supports only version 1",
		"version: 1\nversion: 1":      "p:2: version: duplicate key (first on line 1)",
		"version: 1\n---\nversion: 1": "p:2: only one YAML document",
		"version: 1\n\tpools: []":     "p:2: invalid YAML",

		"version: 1\nquotas: [{user: a, request: 5, mode: observe}]":                                        "p:2: quotas[0]: mode and burst concern only produce and fetch",
		"version: 1\nquotas:\n- {user: a, fetch: 1, mode: observe}\n- {user: a, produce: 1, mode: observe}": "p:4: quotas[1]: already defined on line 3",
		"version: 1\nquotas:\n- {user: a, fetch: 1, request: 5, mode: observe}\n- {user: a, produce: 1}":    "p:4: quotas[1]: already defined on line 3",

		"version: 1\ntopics:\n- {name: a, fetch: 1}\n- {name: a, fetch: 1}\n- 3": "p:4: topics[1].name: already defined on line 3\np:5: topics[2]: expected keys",
	} {
		if _, err := parse(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestWarnings(t *testing.T) {
	p, err := parse("version: 1\npools: [{name: a, users: [x*], weight: 2}, {name: b, users: [xy*]}, {name: c, users: ['User:z']}, {name: d, client_ids: [x], request: 5, burst: 9s}]")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		`pool "a": without a broker total, weight divides only a saturated CPU and a cluster's uploads`,
		`pool "b": all of its clients belong to the earlier pool "a"`,
		`pool "c": user names are matched without the "User:" prefix`,
		`pool "d": burst has no effect without produce or fetch`,
	}
	if diff := cmp.Diff(want, p.Warnings()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWarningsAboutNames(t *testing.T) {
	for text, want := range map[string]string{
		"topics: [{name: logs.*, fetch: 1}]":   "",
		"topics: [{name: .*, fetch: 1}]":       `topics: ".*" is not a regular expression; only a trailing * is special`,
		"exempt: {client_ids: [etl-.*]}":       `exempt: "etl-.*" is not a regular expression; only a trailing * is special`,
		"exempt: {users: [ANONYMOUS]}":         "",
		"exempt: {users: [anonymous]}":         "exempt: user names are case-sensitive; unauthenticated clients are ANONYMOUS",
		"quotas: [{user: 'User:a', fetch: 1}]": `quota of user "User:a": user names are matched without the "User:" prefix`,
	} {
		p, err := parse("version: 1\n" + text)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(p.Warnings(), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestSyntaxErrorNamesItsLine(t *testing.T) {
	pools := strings.Repeat("  - name: a\n    users: [a]\n", 10)
	for _, mistake := range []string{"   fetch: 1", " fetch: 1", "      fetch: 1", "\tfetch: 1", "    client_ids: [a", "    client_ids: [*-etl]", `    mode: "observe`} {
		_, err := parse("version: 1\npools:\n" + pools + mistake + "\n" + pools)
		if err == nil || !strings.HasPrefix(err.Error(), "p:23: invalid YAML") {
			t.Errorf("%q: got %v, want a syntax error on line 23", mistake, err)
		}
	}
}

func TestParseStopsAfterManyProblems(t *testing.T) {
	_, err := parse("version: 1\npools: [" + strings.Repeat("1,", 10_000) + "]")
	if lines := strings.Split(err.Error(), "\n"); len(lines) != maxProblems+1 || lines[maxProblems] != "p: and more" {
		t.Errorf("got %d lines that end with %q", len(lines), lines[len(lines)-1])
	}
}

func FuzzParse(f *testing.F) {
	f.Add(example(f))
	f.Add(`{"version":1,"pools":[{"name":"a","users":["\/"]}]}`)
	f.Add("version: 1\npools: &a [*a]")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parse(text)
		if err != nil {
			return
		}
		for _, pool := range p.Pools {
			if pool.Name == "" || !(pool.Weight >= 0.001) || !(pool.Produce >= 0) || len(pool.Users)+len(pool.ClientIDs) == 0 {
				t.Errorf("accepted %+v", pool)
			}
		}
	})
}
