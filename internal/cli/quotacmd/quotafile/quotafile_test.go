package quotafile

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
)

var rewrite = flag.Bool("rewrite", false, "update the golden files")

// kafka-configs.txt was recorded from Apache Kafka 4.4.0.
var samples = []string{"kaasd.json", "rpk.json", "rpk.yaml", "kcl.json", "kafka-configs.txt", "kafka-configs-zookeeper.txt"}

func readTestdata(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestParse(t *testing.T) {
	for _, name := range samples {
		t.Run(name, func(t *testing.T) {
			entries, err := Parse(name, readTestdata(t, name))
			if err != nil {
				t.Fatal(err)
			}
			var got []byte
			for _, e := range entries {
				got = fmt.Appendf(got, "%s %s: %s=%v\n", e.Source, e.Entity, e.Key, e.Value)
			}
			if *rewrite {
				if err := os.WriteFile("testdata/"+name+".golden", got, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if diff := cmp.Diff(string(readTestdata(t, name+".golden")), string(got)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestParseEmptyDocument(t *testing.T) {
	for text, want := range map[string]error{
		"{}": ErrNoList, `{"quotas":null}`: ErrNoList, "---\n{}": ErrNoList, "quotas:": ErrNoList, `{"quotas":[]}`: nil, "quotas: []": nil,
	} {
		if entries, err := Parse("f", []byte(text)); len(entries) > 0 || !errors.Is(err, want) {
			t.Errorf("%q: got %v, %v; want error %v", text, entries, err, want)
		}
	}
}

// Each input must produce a single line that does not contain the word "secret".
func TestParseErrors(t *testing.T) {
	list := func(element string) string { return `{"quotas":[{` + element + `}]}` }
	values := func(v string) string { return list(`"entity":[{"type":"user","name":"a"}],"values":` + v) }
	entity := func(e string) string { return list(`"values":{},"entity":` + e) }
	const scram = "Configs for user-principal 'a' are SCRAM-SHA-512=salt=secret"
	for _, tt := range []struct{ text, want string }{
		{" \n", "f: input is empty"},
		{"\nsecret\nsecret\n", "f: unrecognized format"},
		{"# secret", "f: unrecognized format"},
		{"\nsecret\xfc", "f:2: invalid UTF-8"},
		{`{"users":[]}`, "kaasd credentials file"},
		{"kind: KafkaUser\nspec:\n  quotas:\n    producerByteRate: 1", "KafkaUser resource (create the user and its quotas with kaasd user add)"},
		{"node.id=1\nssl.key.password=secret", "broker properties"},
		{"\xfe\xed\xfe\xed\x00", "keytool"},

		{`{"secret":1}`, "f: unrecognized format"},
		{`{"quotas":{}}`, `f:1: "quotas" must be a list`},
		{`{"quotas":[],"quotas":[1]}`, "f:1: expected an object"},
		{"{\"quotas\":[\n{\"entity\":", "f:2: invalid or truncated JSON"},
		{"{\"quotas\":\n[secret]}", "f:2: invalid or truncated JSON"},
		{`{"quotas":[]} {}`, "f:1: invalid or truncated JSON"},
		{list(`"entity":[]`), `expected an object with "entity" and "values"`},
		{list(`"values":{}`), `"entity" must be a list`},
		{entity(`[]`), "missing entity"},
		{entity(`[{"type":"user"}]`), "must be a string or null"},
		{entity(`[{"type":"user","name":""}]`), "empty user name"},
		{entity(`[{"type":"user","name":"a"},{"type":"user","name":null}]`), "duplicate entity type user"},
		{values(`{"k":"secret"}`), "f:1: user a: k must be a positive number"},
		{values(`{"k":0}`), "k must be a positive number"},
		{values(`{"k":null}`), "k has no value"},
		{values(`[1]`), `each item of "values"`},
		{values(`[{"key":"k","values":"NaN"}]`), "k must be a positive number"},
		{list(`"entity":"user=a","key":"k","value":1`), "{type=name}"},
		{list(`"entity":"{a}","key":"k","value":1`), "{type=name}"},
		{list(`"entity":"{user=a}","key":"k"`), "k has no value"},

		{"// secret\n{\n \"quotas\": []}", "f:1: unexpected text before the JSON object"},
		{list(`"entity":"{client-id=c,\u00a0user=a}","key":"k","value":1`), "no-break space"},
		{"Configs for user-principal 'a',\u00a0client-id 'c' are k=1", "no-break space"},

		{"quotas: *secret", "invalid YAML"},
		{"quotas: secret", `f:1: "quotas" must be a list`},
		{"quotas: []\nquotas: []", `a single "quotas" key`},
		{"quotas: []\n---\npassword: secret", "f:2: unrecognized format"},
		{"quotas:\n- {secret: 1, secret: 2}", "f:2: duplicate key"},
		{"quotas:\n- values: []\n  entity:\n  - type: user\n    name:", "f:2: empty user name"},

		{"Quota configs for group 'g' are a=1", "f:1: expected a user-principal, client-id or ip entity"},
		{"Quota configs for ip '::1' are secret", "f:1: ip ::1: expected a comma-separated list"},
		{"Quota configs for ip '::1' are k=Infinity", "k must be a positive number"},
		{scram + ",k=1 salt=secret", "k must be a positive number"},
		{scram + ",\nstored_key=secret", `f:2: expected "Quota configs for`},
		{scram + " " + scram + ",producer_byte_rate=1", "several entities"},
		{scram + `\n` + scram, "several entities"},
	} {
		_, err := Parse("f", []byte(tt.text))
		lines := exit.Lines(err)
		if exit.Code(err) != exit.Input || len(lines) != 1 || !strings.Contains(lines[0], tt.want) || strings.Contains(lines[0], "secret") {
			t.Errorf("%q: got exit %d, %q; want %q", tt.text, exit.Code(err), lines, tt.want)
		}
	}
}

func TestMerge(t *testing.T) {
	const produce, fetch = "producer_byte_rate", "consumer_byte_rate"
	alice := clientquota.User("alice")
	pair := clientquota.Entity{alice[0], {Type: "client-id"}}
	reversed := clientquota.Entity{pair[1], pair[0]}
	got, unknown, err := Merge([]Entry{
		{"f:1", pair, produce, 2},
		{"f:2", alice, produce, 1},
		{"f:3", alice, "follower_rate", 1},
		{"f:4", clientquota.Entity{{Type: "group", Name: new("g")}}, produce, 1},
		{"f:5", reversed, fetch, 3},
		{"f:6", alice, produce, 1},
		{"f:7", reversed, produce, 1 << 20},
	})
	want := []clientquota.Quota{{Entity: pair, Values: clientquota.Values{produce: 2, fetch: 3}}, {Entity: alice, Values: clientquota.Values{produce: 1}}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if want := "[f:3: user alice: unknown quota key follower_rate f:4: group g: unknown entity type group]"; fmt.Sprint(unknown) != want {
		t.Errorf("got %v, want %s", unknown, want)
	}
	if want := "f:7: user alice, client-default: producer_byte_rate of 1 MiB/s conflicts with the earlier value 2 B/s"; fmt.Sprint(err) != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestWriteReportsInvalidNames(t *testing.T) {
	var out strings.Builder
	err := Write(&out, []clientquota.Quota{{Entity: clientquota.User("\xff")}, {Entity: clientquota.User("bob")}})
	if err == nil || strings.Count(out.String(), "entity") != 1 {
		t.Errorf("got %q, %v; want only bob and an error", out.String(), err)
	}
}

// FuzzParse checks that accepted input survives an export and another import.
func FuzzParse(f *testing.F) {
	for _, name := range samples {
		f.Add(readTestdata(f, name))
	}
	load := func(text []byte) ([]clientquota.Quota, error) {
		entries, parseErr := Parse("f", text)
		quotas, _, err := Merge(entries)
		return quotas, errors.Join(parseErr, err)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		want, err := load(text)
		if err != nil {
			return
		}
		var out bytes.Buffer
		if err := Write(&out, want); err != nil {
			t.Fatal(err)
		}
		got, err := load(out.Bytes())
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("error %v, diff (-want +got):\n%s", err, diff)
		}
	})
}
