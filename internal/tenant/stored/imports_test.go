package stored

import (
	"strconv"
	"strings"
	"testing"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

func importingSet(t *testing.T) *Set {
	return mustEdit(t, shopSet(t), "shop.namespace=true;shop.imports=t = bank.t,rates;bank.users=bank;bank.prefix=bank.").Next
}

func TestInvalidImports(t *testing.T) {
	for text, want := range map[string]string{
		"bank.imports=shop.t":                      "only a namespace",
		"shop.namespace=false":                     "only a namespace",
		"shop.imports=bank.*":                      "no pattern",
		"shop.imports=a=b=c":                       "is not LOCAL=FULL",
		"shop.imports==b":                          "is not LOCAL=FULL",
		"shop.imports=o=__consumer_offsets":        "internal topic",
		"shop.imports=o=__kaasd_metadata":          "internal topic",
		"shop.imports=__consumer_offsets=t":        "internal topic",
		"shop.imports=o=shop.orders":               "own topic",
		"shop.prefix=rat":                          "own topic",
		"shop.imports=shop.t=t":                    "must not begin with",
		"shop.imports=" + strings.Repeat("t", 245): "at most 244",
		"shop.imports=a=x,a=y":                     "given twice",
		"shop.imports=a=x,x":                       "only one local name",
	} {
		if _, err := importingSet(t).Edit(values(text)); !strings.Contains(kafka.MessageOf(err), want) {
			t.Errorf("%.50s: got %v, want %q", text, err, want)
		}
	}
}

func TestVoidACLsWithImports(t *testing.T) {
	for _, c := range []struct {
		name       string
		op         kafka.Operation
		permission kafka.Permission
		want       string
	}{
		{"bank.t", kafka.OpRead, kafka.PermissionAllow, ""},
		{"rates", kafka.OpRead, kafka.PermissionDeny, ""},
		{"bank.t", kafka.OpWrite, kafka.PermissionAllow, "can only read"},
		{"bank.u", kafka.OpRead, kafka.PermissionAllow, "until the tenant imports"},
		{"shop.t", kafka.OpRead, kafka.PermissionDeny, `only a rule for "bank.t"`},
		{"t", kafka.OpRead, kafka.PermissionDeny, `the full name "bank.t"`},
	} {
		a := kafka.ACL{Principal: "User:shop", Type: kafka.ResourceTopic, Pattern: kafka.PatternLiteral,
			Name: c.name, Operation: c.op, Permission: c.permission}
		if got := importingSet(t).WhyVoid(a); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", a, got, c.want)
		}
	}
}

// Whatever is imported, a local name has one stored name and the reverse, and groups stay inside.
func FuzzImports(f *testing.F) {
	f.Add("t=b.t,b.u", "t")
	f.Add("t=b.t,b.u", "b.t")
	f.Add("[x = y, y=x]", "y")
	f.Add("t=b.t", "a.t")
	f.Fuzz(func(t *testing.T, imports, name string) {
		a, err := Parse("a", map[string]string{KeyUsers: "a", KeyPrefix: "a.", KeyNamespace: "true", KeyImports: imports})
		if err != nil {
			return
		}
		n := a.Names
		full := n.Inward(codec.TopicName, name)
		if back, _ := n.Outward(codec.TopicName, full); back != name {
			t.Errorf("%q comes back as %q", name, back)
		}
		if local, ok := n.Outward(codec.TopicName, name); ok && n.Inward(codec.TopicName, local) != name {
			t.Errorf("%q has the local name of another topic", name)
		}
		if !n.Imports(kafka.TopicResource(full)) {
			return
		}
		if text, _ := n.Outward(codec.Text, "topic "+strconv.Quote(full)); text != "topic "+strconv.Quote(name) {
			t.Errorf("a message calls %q %s", name, text)
		}
		if n.Contains(kafka.TopicResource(full)) || n.Imports(kafka.GroupResource(full)) || n.Inward(codec.ID, name) != "a."+name {
			t.Errorf("the import %q is inside, or applies to a group", name)
		}
	})
}
