package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/quota/usage"
)

const mib = 1 << 20

var (
	shopLimit  = &AppliedLimit{Quota: "produce", Scope: ScopePool, Name: "shop", Limit: 20 * mib, SharedBy: "shop"}
	topicLimit = &AppliedLimit{Quota: "produce", Scope: ScopeTopic, Name: "logs", Limit: 20 * mib, SharedBy: "logs"}
	userLimit  = &AppliedLimit{Quota: "produce", Scope: ScopeQuota, Limit: 20 * mib, SharedBy: "a", Entity: &EntityName{User: new("a")}}
	ownLimit   = &AppliedLimit{Quota: "produce", Scope: ScopeQuota, Limit: mib, SharedBy: "id", Entity: &EntityName{ClientID: new("id")}}
)

// producer returns an application with a rate in MiB/s.
func producer(pool, user, clientID string, rate float64, l *AppliedLimit, throttled float64) ClientUsage {
	c := ClientUsage{Pool: pool, User: user, ClientID: clientID, Application: usage.Application(clientID), Clients: 1}
	c.Produce.Rate = rate * mib
	c.Produce.Limit = l
	c.Produce.ThrottledShare = throttled
	return c
}

func TestBottlenecksNameTheHeaviestApplication(t *testing.T) {
	cart := producer("shop", "a", "cart", 1, shopLimit, 0.1)
	tests := []struct {
		name      string
		userModel bool
		rows      []ClientUsage
		want      []string
	}{
		{"pods in a pool", false, []ClientUsage{
			cart, producer("shop", "a", "checkout-7d9f8b6c5-x2k4p", 19, shopLimit, 0.9), producer("other", "b", "bulk", 99, nil, 0),
		}, []string{"pool 2 checkout-* 95% kaasd quota set --user a --client-id-prefix checkout- produce=8MiB"}},
		{"the heaviest is held by its own quota", false, []ClientUsage{cart, producer("shop", "b", "id", 3, ownLimit, 1)},
			[]string{"pool 2 id 75% kaasd quota set --user b --client-id id produce=8MiB"}},
		{"a user's quota covers no application with its own", false, []ClientUsage{
			producer("", "a", "cart", 1, userLimit, 0.5), producer("", "a", "web", 4, userLimit, 0.5), producer("", "a", "id", 9, ownLimit, 1),
		}, []string{"quota 2 web 80% kaasd quota set --user a --client-id web produce=8MiB"}},
		{"a user's only application", false, []ClientUsage{producer("", "a", "web", 20, userLimit, 1)}, nil},
		{"a pool's only active application", false, []ClientUsage{cart, producer("shop", "a", "idle", 0, shopLimit, 0)},
			[]string{"pool 1 cart 100% "}},
		{"the own share of a member of an observed pool", true, []ClientUsage{
			producer("tried", "a", "web", 1, &AppliedLimit{Quota: "produce", Scope: ScopeBroker, Limit: mib, SharedBy: "a", PerUser: true}, 1),
			producer("tried", "b", "id", 3, ownLimit, 1),
		}, []string{"broker 1 web 100% "}},
		{"no throttle", false, []ClientUsage{producer("shop", "a", "web", 19, shopLimit, 0)}, nil},
		{"most throttled first", false, []ClientUsage{cart, producer("", "b", "x", 1, topicLimit, 0.8), producer("", "c", "y", 9, topicLimit, 0.8)},
			[]string{"topic 2 y 90% kaasd quota set --user c --client-id y produce=8MiB", "pool 1 cart 100% "}},
		{"quoting", false, []ClientUsage{cart, producer("shop", "o'b", "$(x)\n-1", 19, shopLimit, 1)},
			[]string{"pool 2 $(x)\n-* 95% " + `kaasd quota set --user 'o'\''b' --client-id-prefix $'$(x)\012-' produce=8MiB`}},
		{"NUL", false, []ClientUsage{cart, producer("shop", "a", "x\x00", 19, shopLimit, 1)}, []string{"pool 2 x\x00 95% "}},
		{"no client ID", false, []ClientUsage{cart, producer("shop", "a", "", 19, shopLimit, 1)}, []string{"pool 2  95% "}},
		{"truncated client ID", false, []ClientUsage{cart, producer("shop", "a", strings.Repeat("x", 256)+"~", 19, shopLimit, 1)},
			[]string{"pool 2 " + strings.Repeat("x", 256) + "~ 95% "}},
		{"user model, one user", true, []ClientUsage{cart, producer("shop", "a", "web", 19, shopLimit, 1)}, []string{"pool 2 web 95% "}},
		{"user model, two users", true, []ClientUsage{cart, producer("shop", "b", "web", 19, shopLimit, 1)},
			[]string{"pool 2 web 95% kaasd quota set --user b produce=8MiB"}},
	}
	for _, tt := range tests {
		var got []string
		for _, b := range Bottlenecks(tt.rows, !tt.userModel) {
			h := b.Heaviest
			got = append(got, fmt.Sprintf("%s %d %s %.0f%% %s", b.Limit.Scope, b.Applications, h.Application, 100*h.Share, h.Command))
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}
