package quota

import (
	"strings"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

func TestDescribe(t *testing.T) {
	e := newEnforcer()
	e.SetCredentials(map[string]model.Limits{"b": {"producer_byte_rate": 2}, "<default>": {"producer_byte_rate": 3}}, nil)
	alter(e, user("a"), set("producer_byte_rate", 1))
	const all = `user "<default>": producer_byte_rate=3; user "a": producer_byte_rate=1; user "b": producer_byte_rate=2`
	text := func(s string) *string { return &s }
	for _, c := range []struct {
		name       string
		components []model.FilterComponent
		want       string
	}{
		{"no component", nil, all},
		{"any user", []model.FilterComponent{{Type: "user", Match: model.MatchAny, Name: nil}}, all},
		{"exact, override", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("a")}}, `user "a": producer_byte_rate=1`},
		{"exact, file", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("b")}}, `user "b": producer_byte_rate=2`},
		{"exact, unknown user", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("nobody")}}, ""},
		{"exact, empty name", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("")}}, ""},
		{"case-sensitive", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("A")}}, ""},
		{"default user", []model.FilterComponent{{Type: "user", Match: model.MatchDefault, Name: nil}}, ""},
		{"any client-id", []model.FilterComponent{{Type: "client-id", Match: model.MatchAny, Name: nil}}, ""},
		{"exact ip", []model.FilterComponent{{Type: "ip", Match: model.MatchExact, Name: text("1.2.3.4")}}, ""},
		{"user and client-id", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: text("a")}, {Type: "client-id", Match: model.MatchAny, Name: nil}}, ""},
		{"ip and user", []model.FilterComponent{{Type: "ip", Match: model.MatchAny, Name: nil}, {Type: "user", Match: model.MatchAny, Name: nil}}, ""},
	} {
		for _, strict := range []bool{false, true} {
			t.Run(c.name, func(t *testing.T) {
				if got := described(t, e, model.Filter{Components: c.components, Strict: strict}); got != c.want {
					t.Errorf("strict %v: got %q, want %q", strict, got, c.want)
				}
			})
		}
	}
}

func TestMalformedFilters(t *testing.T) {
	text := func(s string) *string { return &s }
	for _, c := range []struct {
		name       string
		components []model.FilterComponent
		code       kafka.Code
		wantErr    string
	}{
		{"empty type", []model.FilterComponent{{Type: "", Match: model.MatchAny, Name: nil}}, 42, "empty entity type"},
		{"type twice", []model.FilterComponent{{Type: "user", Match: model.MatchAny, Name: nil}, {Type: "user", Match: model.MatchAny, Name: nil}}, 42, "user twice"},
		{"unknown type", []model.FilterComponent{{Type: "group", Match: model.MatchAny, Name: nil}}, 35, `"group"`},
		{"unknown type before its match", []model.FilterComponent{{Type: "group", Match: 9, Name: nil}}, 35, `"group"`},
		{"unknown type twice", []model.FilterComponent{{Type: "group", Match: model.MatchAny, Name: nil}, {Type: "group", Match: model.MatchAny, Name: nil}}, 35, `"group"`},
		{"exact without name", []model.FilterComponent{{Type: "user", Match: model.MatchExact, Name: nil}}, 42, "exact user without a name"},
		{"default with name", []model.FilterComponent{{Type: "user", Match: model.MatchDefault, Name: text("a")}}, 42, `default user but names "a"`},
		{"default with empty name", []model.FilterComponent{{Type: "client-id", Match: model.MatchDefault, Name: text("")}}, 42, "default client-id"},
		{"any with name", []model.FilterComponent{{Type: "ip", Match: model.MatchAny, Name: text("a")}}, 42, "any ip"},
		{"match type 3", []model.FilterComponent{{Type: "user", Match: 3, Name: nil}}, 42, "unknown match type 3"},
		{"match type -1", []model.FilterComponent{{Type: "user", Match: -1, Name: nil}}, 42, "unknown match type -1"},
		{"first error wins", []model.FilterComponent{{Type: "user", Match: 7, Name: nil}, {Type: "group", Match: model.MatchAny, Name: nil}}, 42, "match type 7"},
		{"second component", []model.FilterComponent{{Type: "client-id", Match: model.MatchAny, Name: nil}, {Type: "user", Match: model.MatchExact, Name: nil}}, 42, "exact user"},
	} {
		t.Run(c.name, func(t *testing.T) {
			entries, err := newEnforcer().Describe(model.Filter{Components: c.components})
			if kafka.CodeOf(err) != c.code || !strings.Contains(kafka.MessageOf(err), c.wantErr) || entries != nil {
				t.Errorf("got %v, %v, want %d with %q", entries, err, c.code, c.wantErr)
			}
		})
	}
}
