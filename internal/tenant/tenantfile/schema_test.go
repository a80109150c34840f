package tenantfile

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"kaasd/internal/tenant/stored"
)

const (
	fileSchema  = "../../../deploy/tenants/schema.json"
	chartSchema = "../../../deploy/helm/kaasd/values.schema.json"
)

func TestSchemasHaveEveryKey(t *testing.T) {
	entryOf := func(path string) map[string]any {
		text, err := os.ReadFile(path)
		must(t, err)
		var schema struct {
			Definitions struct{ Tenant map[string]any }
		}
		must(t, json.Unmarshal(text, &schema))
		return schema.Definitions.Tenant
	}
	entry := entryOf(fileSchema)
	if diff := cmp.Diff(entry, entryOf(chartSchema)); diff != "" {
		t.Errorf("(-%s +%s):\n%s", fileSchema, chartSchema, diff)
	}
	want := []string{"name"}
	for _, key := range stored.Keys {
		want = append(want, key.Name)
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(entry["properties"].(map[string]any)))); diff != "" {
		t.Errorf("keys of %s (-want +got):\n%s", fileSchema, diff)
	}
}

func TestSchemaAgreesWithParser(t *testing.T) {
	schema := jsonschema.NewCompiler().MustCompile(fileSchema)
	tenants, err := Parse([]byte(sampleFile))
	must(t, err)
	exported, err := json.Marshal(Document(tenants))
	must(t, err)
	for text, want := range map[string]bool{
		sampleFile:         true,
		sampleWithDefaults: true,
		string(exported):   true,

		"tenants: [{name: a}]":           false,
		"{version: 3, tenants: []}":      false,
		fileOf("name: A"):                false,
		fileOf("name: a, prodcue: 1MiB"): false,
		fileOf("name: a, produce: fast"): false,
		fileOf("name: a, prefix: a.*"):   false,
		fileOf("name: a, users: []"):     false,
		fileOf("name: a, max_groups: 0"): false,
		fileOf("name: a, burst: 10"):     false,

		fileOf("name: a, total_retention: 100GiB"): true,
		fileOf("name: a, total_retention: 100"):    false,
		fileOf("name: a, total_retention: 7d"):     false,
	} {
		var value any
		must(t, yaml.Unmarshal([]byte(text), &value))
		_, ofParser := Parse([]byte(text))
		if ofSchema := schema.Validate(value); (ofSchema == nil) != want || (ofParser == nil) != want {
			t.Errorf("%s: got %v from the schema and %v from the parser, want valid: %t", text, ofSchema, ofParser, want)
		}
	}
}
