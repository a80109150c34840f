package quotacmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/cli/app"
	"kaasd/internal/kafka"
	"kaasd/internal/quota"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// Lifetimes end halfway between two floods, and half of refill is longer than any burst and any debt of a flood.
const refill = 140 * time.Second

// quotaModel changes the quotas of a broker at random. Whatever it does, each view must say what a flood gets.
type quotaModel struct {
	*testing.T
	*rand.Rand
	e        *quota.Enforcer
	rules    model.Model
	entities []kafka.Entity
	users    map[string]report.DraftUser
	history  []string
}

func TestEveryViewSaysWhatAFloodGets(t *testing.T) {
	user, id, others := kafka.Named, kafka.Named, kafka.EntityName{Present: true, Default: true}
	for seed := range soak.Runs(6, 400) {
		synctest.Test(t, func(t *testing.T) {
			m := &quotaModel{T: t, Rand: rand.New(rand.NewPCG(seed, 3)), rules: model.User(), users: map[string]report.DraftUser{}}
			m.entities = []kafka.Entity{{User: user("a")}, {User: user("b")}}
			if seed%3 > 0 {
				m.rules = model.Kafka(model.DefaultWindows())
				m.entities = append(m.entities, []kafka.Entity{
					{User: others}, {ClientID: id("x")}, {ClientID: others}, {User: user("a"), ClientID: id("x")},
					{User: user("b"), ClientID: others}, {User: user("a"), ClientID: kafka.Prefixed("x")}, {User: others, ClientID: id("x")},
				}...)
			}
			m.e = quota.New(m.rules, quota.DefaultOptions(), zap.NewNop(), nil)
			go m.e.Run(t.Context())
			for range 30 {
				[]func(){m.override, m.override, m.override, m.editCredentials, m.editPolicy, m.awaitEnd}[m.IntN(6)]()
				for _, c := range [][2]string{{"a", "x"}, {"a", "other"}, {"b", "x"}, {"other", "other"}} {
					time.Sleep(refill)
					m.checkViews(c[0], c[1])
				}
				if t.Failed() {
					t.Fatalf("seed %d:\n%s", seed, strings.Join(m.history, "\n"))
				}
			}
		})
	}
}

func (m *quotaModel) rate() float64 { return float64(1000 * (1 + m.IntN(6))) }

func (m *quotaModel) month() *peaks.Month {
	return &peaks.Month{Now: time.Now(), Snapshots: []*peaks.Snapshot{m.e.PeakSnapshot(peaks.Selection{All: true})}}
}

// clientOf returns a client of an entity that has no quota of a stronger level.
func clientOf(e kafka.Entity) (user, clientID string) {
	if e.ClientID.Prefix {
		e.ClientID.Name += "-other"
	}
	return cmp.Or(e.User.Name, "other"), cmp.Or(e.ClientID.Name, "other")
}

func (m *quotaModel) resolve(e kafka.Entity) report.Resolution {
	return m.e.Resolve(clientOf(e))[model.Produce]
}

// change makes a change, and compares the line that a command has printed beforehand with the limits before and after.
func (m *quotaModel) change(entity kafka.Entity, d report.Draft, source string, apply func()) {
	m.history = append(m.history, fmt.Sprintf("%v: %+v", entity, d))
	effects, err := m.e.Effects(m.month(), d)
	if err != nil {
		m.Fatal(err)
	}
	before := m.resolve(entity)
	apply()
	after := m.resolve(entity)
	old, next := before.Limit, before.Limit // unless a line says otherwise
	for _, effect := range effects {
		for _, line := range app.EffectLines(effect, nil, source, nil) {
			var text strings.Builder
			if app.PrintChanges(&text, []app.ChangeLine{line}, false); line.Key != kafka.ProducerByteRate || strings.Contains(text.String(), "observed") {
				continue
			}
			old, next = line.Old, line.New
			if strings.Contains(text.String(), "burst 60s") != (after.BurstSeconds == 60) {
				m.Errorf("printed %q for a burst of %g s", &text, after.BurstSeconds)
			}
		}
	}
	if diff := gocmp.Diff([]*float64{before.Limit, after.Limit}, []*float64{old, next}); diff != "" {
		m.Errorf("the printed effect (-true +printed):\n%s", diff)
	}
	time.Sleep(refill)
	m.checkViews(clientOf(entity))
}

func (m *quotaModel) override() {
	entity := m.entities[m.IntN(len(m.entities))]
	key := []string{kafka.ProducerByteRate, kafka.ProducerByteRate, kafka.ConsumerByteRate}[m.IntN(3)]
	o := report.DraftOverride{Entity: report.NameOf(entity)}
	switch m.IntN(4) {
	case 0:
		o.Set = map[string]float64{key: m.rate()}
	case 1:
		o.Set = map[string]float64{key: m.rate(), kafka.QuotaLifetime: refill.Seconds() * (float64(10+m.IntN(30)) + 0.5)}
	case 2:
		o.Remove = []string{key}
	default:
		o.Remove = []string{key, kafka.QuotaRestore}
	}
	m.change(entity, report.Draft{Overrides: []report.DraftOverride{o}}, app.SourceOverride, func() {
		m.e.Alter(m.Context(), time.Now(), []quota.Alteration{{Components: model.ComponentsOf(entity), Ops: o.Ops()}}, false)
	})
}

func (m *quotaModel) editCredentials() {
	name := []string{"a", "b"}[m.IntN(2)]
	m.users[name] = report.DraftUser{}
	if m.IntN(4) > 0 {
		quotas := map[string]float64{kafka.ProducerByteRate: m.rate()}
		m.users[name] = report.DraftUser{Quotas: quotas, Observe: m.IntN(3) == 0, BurstSeconds: []float64{0, 2, 60}[m.IntN(3)]}
	}
	enforced, rates := map[string]model.Limits{}, map[string]*tenant.Rates{}
	for name, u := range m.users {
		if produce := u.Quotas[kafka.ProducerByteRate]; produce > 0 {
			rates[name] = &tenant.Rates{Produce: produce, Observe: u.Observe, Burst: time.Duration(u.BurstSeconds) * time.Second}
		}
		if !u.Observe {
			enforced[name] = u.Quotas
		}
	}
	d := report.Draft{Users: map[string]report.DraftUser{name: m.users[name]}}
	m.change(kafka.UserEntity(name), d, app.SourceBase, func() { m.e.SetCredentials(enforced, rates) })
}

func (m *quotaModel) editPolicy() {
	entries := map[string][]any{}
	add := func(list string, chance int, entry map[string]any) {
		if m.IntN(chance) == 0 {
			entries[list] = append(entries[list], entry)
		}
	}
	for _, entity := range m.entities {
		for _, mode := range []string{"enforce", "observe"} {
			entry := map[string]any{"produce": m.rate(), "mode": mode, "burst": []string{"2s", "60s"}[m.IntN(2)]}
			name, _ := json.Marshal(report.NameOf(entity))
			_ = json.Unmarshal(name, &entry)
			add("quotas", 4, entry)
		}
	}
	add("pools", 2, map[string]any{"name": "tried", "users": []string{"*"}, "produce": 100, "mode": "observe"})
	add("pools", 3, map[string]any{"name": "b", "users": []string{"b"}, "produce": 2500})
	add("topics", 5, map[string]any{"name": "t", "produce": 3500})
	file := map[string]any{"version": 1, "broker": map[string]any{"produce": "1GB"}}
	for list, items := range entries {
		file[list] = items
	}
	text, _ := json.Marshal(file)
	m.history = append(m.history, string(text))
	p, err := policy.Parse("policy", text, m.rules.CheckQuota)
	if err != nil {
		m.Fatal(err)
	}
	m.e.SetPolicy(p)
}

// awaitEnd checks what a view has promised for the end of an expiring value.
func (m *quotaModel) awaitEnd() {
	for _, entity := range m.entities {
		x := m.resolve(entity).Expiry
		if x == nil {
			continue
		}
		m.history = append(m.history, fmt.Sprint("await the end for ", entity))
		time.Sleep(time.Until(x.At) + refill/2)
		if diff := gocmp.Diff(m.resolve(entity).Value(), x.Then); diff != "" {
			m.Errorf("%v after its end (-true +promised):\n%s", entity, diff)
		}
		return
	}
}

// flood sends until it has to wait for four seconds, and returns the wait after each request.
func flood(charge func(bytes int) time.Duration) (waits []float64) {
	for wait := 0.0; wait < 4.1 && len(waits) < 400; waits = append(waits, wait) {
		wait = charge(1000).Seconds()
	}
	return waits
}

// predictedFlood is flood under the enforced ones of the limits.
func (m *quotaModel) predictedFlood(limits []report.AppliedLimit) []float64 {
	sent := 0.0
	return flood(func(bytes int) (wait time.Duration) {
		sent += float64(bytes)
		for _, l := range limits {
			burst := cmp.Or(l.BurstSeconds, 1)
			if l.Scope == report.ScopeQuota {
				burst = cmp.Or(l.BurstSeconds, m.rules.Rules[model.Produce].Burst.Seconds())
			}
			if seconds := sent/l.Limit - burst; l.Quota == "produce" && l.Mode == policy.ModeEnforce && seconds > 0.001 {
				wait = max(wait, time.Duration(seconds*float64(time.Second)))
			}
		}
		return wait
	})
}

func (m *quotaModel) checkViews(user, clientID string) {
	c := m.e.Client(user, clientID)
	defer c.Close()
	var last bucket.Throttle
	got := flood(func(bytes int) time.Duration {
		last = bucket.Larger(c.ChargeTopic("t", bytes, time.Now()), c.Charge(model.Produce, bytes, time.Now()))
		return time.Duration(last.Wait())
	})
	if mute := c.Mute(last); mute != nil {
		mute.Done()
	}
	shared := m.e.ResolveShared(user, clientID).Shared
	// A pool or a topic rule spares a connection a part of its first second of debt; see quota/equal_part.go.
	isShared := slices.ContainsFunc(shared, func(l report.AppliedLimit) bool {
		return l.Scope != report.ScopeBroker && l.Mode == policy.ModeEnforce
	})
	sameWait := gocmp.Comparer(func(a, b float64) bool { return math.Abs(a-b) < 0.001 || isShared && max(a, b) < 1 })
	expect := func(view string, limits ...report.AppliedLimit) {
		if diff := gocmp.Diff(got, m.predictedFlood(limits), sameWait); diff != "" {
			m.Errorf("%s of %s: the waits under %s (-true +said):\n%s", clientID, user, view, diff)
		}
	}
	withShared := func(limit, burst float64) []report.AppliedLimit {
		own := report.AppliedLimit{Quota: "produce", Scope: report.ScopeQuota, Mode: policy.ModeEnforce, Limit: cmp.Or(limit, 1e18), BurstSeconds: burst}
		return append(slices.Clip(shared), own)
	}
	resolved := m.e.Resolve(user, clientID)[model.Produce]
	own := cmp.Or(resolved.Value(), &report.Value{})
	expect("resolve", withShared(own.Limit, own.BurstSeconds)...)

	// The row of top and the web UI has only the limit that throttles.
	row := m.e.Usage(time.Now(), report.UsageFilter{User: &user, ClientID: &clientID}).Clients[0].Produce
	if l := row.Limit; last.Muted() && (l.Mode != policy.ModeEnforce || l.Limit != last.Source().Rate()) {
		m.Errorf("%s of %s: top shows %+v, but %g B/s throttle it", clientID, user, l, last.Source().Rate())
	}
	_, limits := m.e.UserUsage(time.Now(), user)
	if own.Limit > 0 && !slices.ContainsFunc(limits, func(l report.AppliedLimit) bool {
		return l.Quota == "produce" && l.Mode == policy.ModeEnforce && l.Limit == own.Limit && l.Level == own.Level
	}) {
		m.Errorf("%s of %s: tenant describe lacks %+v in %+v", clientID, user, own, limits)
	}
	if clientID != "other" {
		return
	}
	review, _ := m.e.Review(m.month(), report.ReviewQuery{User: &user, IsDeleted: func(string) bool { return false }})
	reviewed := review.Entities[0].Produce
	enforced, observed := cmp.Or(reviewed.Enforced, &report.ReviewedLimit{}), cmp.Or(reviewed.Observed, &report.ReviewedLimit{})
	expect("describe --usage", withShared(enforced.Limit, enforced.BurstSeconds)...)
	if want := cmp.Or(resolved.Observed, &report.Value{}).Limit; observed.Limit != want {
		m.Errorf("%s: describe --usage observes %g, and resolve %g", user, observed.Limit, want)
	}
}
