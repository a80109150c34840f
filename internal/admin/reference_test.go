package admin

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
)

var rewrite = flag.Bool("rewrite", false, "update docs/reference/http-api.md")

var responses = map[string]any{
	"/v1/status": Status{}, "/v1/quotas": Quotas{}, "/v1/quotas/resolve": Resolution{}, "/v1/usage": Usage{},
	"/v1/usage/peaks": Peaks{}, "/v1/bottlenecks": Bottlenecks{}, "/v1/policy": Policy{}, "/v1/tenants": Tenants{},
	"/v1/history": History{}, "/v1/connections": Connections{}, "/v1/users": Users{}, "/v1/topics": Topics{},
	"/v1/groups": Groups{}, "/v1/cluster": Cluster{}, "/v1/quotas/review": Review{}, "/v1/quotas/effects": Effects{},
	"/v1/quotas/review-draft": Review{}, "/v1/quotas/forecast": Forecast{}, "/v1/health": Health{},
}

// peerFields appear only in the responses that brokers send to each other.
var peerFields = regexp.MustCompile(`hashes$`)

func TestReferenceIsUpToDate(t *testing.T) {
	const path, marker = "../../docs/reference/http-api.md", "<!-- Generated below this line by \"make docs\". -->\n"
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(got), marker)
	want := head + marker + reference(t)
	if *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(string(got), want); diff != "" {
		t.Errorf("run \"make docs\" (-got +want):\n%s", diff)
	}
}

func reference(t *testing.T) string {
	s := New(Options{Pprof: true}, Deps{}, zap.NewNop())
	var others strings.Builder
	w := fieldWriter{seen: map[reflect.Type]string{}}
	var previous reflect.Type
	for _, r := range s.routes {
		if !strings.HasPrefix(r.path, "/v1/") {
			fmt.Fprintf(&others, "| `%s` | %s |\n", r.path, r.description)
			continue
		}
		response, ok := responses[r.path]
		if !ok {
			t.Fatalf("responses has no type for %s", r.path)
		}
		purpose, parameters, hasParameters := strings.Cut(r.description, "; ?")
		fmt.Fprintf(&w, "\n## %s\n\nReturns %s.", r.path, purpose)
		if hasParameters {
			fmt.Fprintf(&w, " Parameters: `%s`.", strings.ReplaceAll(parameters, " ?", "`, `"))
		}
		w.WriteString("\n\n")
		w.endpoint = r.path
		if reflect.TypeOf(response) == previous {
			continue
		}
		previous = reflect.TypeOf(response)
		w.writeObject(reflect.TypeOf(response), "")
	}
	return "\n## Endpoints\n\nBesides those under `/v1`, the broker serves these:\n\n| Path | Purpose |\n|---|---|\n" + others.String() + w.String()
}

// fieldWriter lists the JSON fields of responses. It lists each type once, and refers back to it afterward.
type fieldWriter struct {
	strings.Builder
	endpoint string
	seen     map[reflect.Type]string
}

// writeObject writes one line with the plain fields of an object, and then the objects that it contains.
func (w *fieldWriter) writeObject(object reflect.Type, path string) {
	type child struct {
		object reflect.Type
		path   string
	}
	var names []string
	var children []child
	for _, field := range reflect.VisibleFields(object) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" || name == "-" || peerFields.MatchString(name) {
			continue
		}
		value, suffix := elementOf(field.Type)
		if value.Kind() == reflect.Struct && value.PkgPath() != "time" {
			children = append(children, child{value, strings.TrimPrefix(path+"."+name+suffix, ".")})
		} else if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		w.writeLine(path, "`"+strings.Join(names, "`, `")+"`")
	}
	for _, c := range children {
		if first, ok := w.seen[c.object]; ok {
			w.writeLine(c.path, "as "+strings.TrimSuffix(first, " of "+w.endpoint))
			continue
		}
		w.seen[c.object] = fmt.Sprintf("`%s` of %s", c.path, w.endpoint)
		w.writeObject(c.object, c.path)
	}
}

func (w *fieldWriter) writeLine(path, text string) {
	if path != "" {
		text = "`" + path + "`: " + text
	}
	fmt.Fprintf(w, "- %s\n", text)
}

// elementOf removes the pointers, slices and maps from a type, and returns their notation in a path.
func elementOf(t reflect.Type) (element reflect.Type, suffix string) {
	for {
		switch t.Kind() {
		case reflect.Slice:
			suffix += "[]"
		case reflect.Map:
			suffix += ".*"
		case reflect.Pointer:
		default:
			return t, suffix
		}
		t = t.Elem()
	}
}
