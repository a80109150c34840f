package tenantplan

import (
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestMergeClaimsOnlyWhatABrokerHasFound(t *testing.T) {
	effect := func(kind Kind, users, names string) Effect {
		return Effect{Kind: kind, Users: ListOf(strings.Fields(users)...), Names: ListOf(strings.Fields(names)...)}
	}
	connected := effect(Redirect, "ann", "t")
	connected.Connected, connected.Flag = ListOf("ann"), FlagRedirect
	var got Plan
	got.Merge(Plan{[]Effect{effect(Gain, "ann", "g1"), effect(Redirect, "ann", "t")}})
	got.Merge(Plan{[]Effect{effect(Gain, "ann", "g2"), effect(Gain, "bob", "g3"), connected}})
	got.Merge(Plan{[]Effect{effect(Redirect, "ann", "t")}})
	want := Plan{[]Effect{connected, effect(Gain, "ann", "g1 g2"), effect(Gain, "bob", "g3")}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestEncodedPlanFitsAndKeepsItsFlags(t *testing.T) {
	var names List
	for i := range 5 {
		names.add(fmt.Sprint(i, strings.Repeat("\x01", 400)))
	}
	var p, got Plan
	for range 300 {
		p.Effects = append(p.Effects, Effect{Kind: Redirect, Names: names, Flag: FlagRedirect})
	}
	p.Effects = append(p.Effects, Effect{Kind: Takeover, Flag: FlagAdopt}, Effect{Kind: Gain})
	text := p.Encode()
	if err := json.Unmarshal([]byte(text), &got); err != nil || len(text) >= math.MaxInt16 {
		t.Fatalf("got %d bytes, %v", len(text), err)
	}
	first, last := got.Effects[0], got.Effects[len(got.Effects)-1]
	if first.Flag != FlagRedirect || first.Names.More != 4 || last.Kind != Incomplete || last.Flag != FlagAdopt {
		t.Errorf("got %#v and %#v, want both flags and the count of names", first, last)
	}
	if strings.Contains(first.String(), "\x01") {
		t.Error("a control character is printed")
	}
}

func TestEachRangeIsTriedOutsideItsSmallerOnes(t *testing.T) {
	all := hosts{{}}
	for text := range strings.FieldsSeq("10.0.0.0/8 10.0.0.0/24 10.0.0.0/25 10.0.0.128/25 10.0.1.0/32 ::/0") {
		all = append(all, netip.MustParsePrefix(text))
	}
	for _, host := range all {
		addr, exists := all.sample(host)
		if isFilled := host.Bits() == 24; exists == isFilled || exists && all.narrowest(addr) != host {
			t.Errorf("%s: got %s, %t", host, addr, exists)
		}
	}
}

func FuzzParseRequest(f *testing.F) {
	f.Add("kaasd.plan\nkaasd.plan.cleanup=data\nkaasd.tenant.a.users=CN=a,b\nkaasd.tenant.a.prefix=")
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRequest(strings.Split(text, "\n"))
		if err != nil {
			return
		}
		if again, err := ParseRequest(r.Keys()); err != nil || !cmp.Equal(r, again) {
			t.Errorf("got %v, %v, want %v", again, err, r)
		}
	})
}

func TestMergedSummaryKeepsEveryFlag(t *testing.T) {
	full := Plan{[]Effect{{Kind: Redirect, Flag: FlagRedirect}, {Kind: Retention, Flag: FlagDeleteData}, {Kind: Takeover, Flag: FlagAdopt}}}
	var merged Plan
	merged.Merge(full.Summary(0))
	got := ""
	for _, e := range merged.Effects {
		got += e.Flag
	}
	if want := FlagRedirect + FlagDeleteData + FlagAdopt; got != want {
		t.Errorf("got the flags %s, want %s", got, want)
	}
}

func TestOnlyRetentionEffectKeepsEmptyNames(t *testing.T) {
	for want, effect := range map[string]Effect{
		`{"kind":"retention","names":{"names":[]}}`:    {Kind: Retention},
		`{"kind":"retention","names":{"names":["a"]}}`: {Kind: Retention, Names: ListOf("a")},
		`{"kind":"incomplete"}`:                        {Kind: Incomplete},
	} {
		if got, err := json.Marshal(effect); err != nil || string(got) != want {
			t.Errorf("got %s and the error %v, want %s", got, err, want)
		}
	}
}
