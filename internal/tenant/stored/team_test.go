package stored

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/kafka"
)

func TestTeamKeysRejectItemsWithoutEffect(t *testing.T) {
	tooMany := "shop.protected=t"
	for i := range maxTeamItems {
		tooMany += fmt.Sprint(",", i)
	}
	for text, want := range map[string]string{
		"shop.restricted=reader":     `user "reader" is not a member`,
		"shop.restricted=bank.*":     `user "bank.*" is not a member`,
		"shop.restricted=shop.root":  "is not a member",
		"shop.restricted=shop":       "an admin cannot be restricted",
		"shop.restricted=shop.*.ro":  "only at the end",
		"shop.protected=shop.orders": "(write orders)",
		"shop.protected=a b":         "must have up to 244 letters",
		"shop.protected=*-log":       `may end in "*"`,
		"shop.self_service=yes":      "expected true or false",
		"a.users=a;a.protected=t":    "protected: this needs a tenant with a prefix",
		"a.users=a;a.restricted=a":   "restricted: this needs a tenant with a prefix",
		tooMany:                      "the maximum is 500",
	} {
		if _, err := shopSet(t).Edit(values(text)); !strings.Contains(kafka.MessageOf(err), want) {
			t.Errorf("%.50s: got %v, want %q", text, err, want)
		}
	}
}

func TestRestrictedMemberCanLeaveOrBecomeAnAdmin(t *testing.T) {
	s := mustEdit(t, shopSet(t), "shop.restricted=shop.a,shop.b").Next
	shop := mustEdit(t, s, "shop.users=shop.a;shop.admins=shop.a").Next.Get("shop")
	if shop.Restricts("shop.a") || !shop.HasFullAccess("shop.a") {
		t.Error("the new admin is restricted")
	}
	if _, err := Parse("shop", shop.Configs); err != nil {
		t.Errorf("an exported file would be invalid: %v", err)
	}
}

func TestSameExceptTeamKeys(t *testing.T) {
	s := shopSet(t)
	for text, want := range map[string]bool{
		"shop.protected=*;shop.restricted=*": true, "shop.fetch=1": false, "broker.fetch=1": false, "a.users=a": false,
		"shop.users;shop.admins;shop.prefix;a.users=shop,shop.*;a.admins=shop;a.prefix=shop.": false,
	} {
		if got := s.SameExceptTeamKeys(mustEdit(t, s, text).Next); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}
