package quota

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/tenant"
	"kaasd/test/soak"
)

// reference is a naive implementation of quota precedence.
type reference struct {
	isUserModel         bool
	base, set, observed map[kafka.Entity]model.Limits
	expiring            map[kafka.Entity]map[string]referenceValue
}

func newReference(isUserModel bool) *reference {
	return &reference{isUserModel: isUserModel, set: map[kafka.Entity]model.Limits{}, expiring: map[kafka.Entity]map[string]referenceValue{}}
}

type referenceValue struct {
	value float64
	end   time.Time
}

func (r *reference) value(e kafka.Entity, key string) (float64, bool) {
	if x, ok := r.expiring[e][key]; ok && time.Now().Before(x.end) {
		return x.value, true
	}
	if v, ok := r.set[e][key]; ok || r.isUserModel && len(r.set[e]) > 0 {
		return v, ok
	}
	v, ok := r.base[e][key]
	return v, ok
}

// ifEnforced returns the rate and the owner of the observed quota that a client would have if it were enforced.
func (r *reference) ifEnforced(user, client, key string) (limit float64, owner kafka.Entity) {
	marked := *r
	marked.expiring = maps.Clone(r.expiring)
	for e, limits := range r.observed {
		if v, ok := limits[key]; ok {
			marked.expiring[e] = map[string]referenceValue{key: {-v, time.Now().Add(time.Hour)}}
		}
	}
	limit, owner = marked.resolve(user, client, key)
	return max(-limit, 0), owner
}

// resolve returns a client's limit and the owner of its bucket.
func (r *reference) resolve(user, client, key string) (limit float64, owner kafka.Entity) {
	named, def := kafka.Named, kafka.EntityName{Present: true, Default: true}
	u, c := named(user), named(client)
	pair, ofU, ofC := kafka.Entity{User: u, ClientID: c}, kafka.Entity{User: u}, kafka.Entity{ClientID: c}
	type step struct{ stored, owner kafka.Entity }
	prefixes := func(storedUser, owningUser kafka.EntityName) (steps []step) {
		for n := len(client); n > 0; n-- {
			p := kafka.Prefixed(client[:n])
			steps = append(steps, step{kafka.Entity{User: storedUser, ClientID: p}, kafka.Entity{User: owningUser, ClientID: p}})
		}
		return steps
	}
	for _, step := range slices.Concat(
		[]step{{pair, pair}},
		prefixes(u, u),
		[]step{{kafka.Entity{User: u, ClientID: def}, pair}, {ofU, ofU}, {kafka.Entity{User: def, ClientID: c}, pair}},
		prefixes(def, u),
		[]step{{kafka.Entity{User: def, ClientID: def}, pair}, {kafka.Entity{User: def}, ofU}, {ofC, ofC}},
		prefixes(kafka.EntityName{}, kafka.EntityName{}),
		[]step{{kafka.Entity{ClientID: def}, ofC}},
	) {
		if v, ok := r.value(step.stored, key); ok {
			return v, step.owner
		}
	}
	return 0, kafka.Entity{}
}

// Applies random changes while clients stay connected and time passes. After each one, limits and
// buckets must match the reference, and unreachable buckets must be unlimited.
func TestAgainstReference(t *testing.T) {
	soak.NeverRaced(t)
	for seed := range soak.Runs(16, 800) {
		synctest.Test(t, func(t *testing.T) { runAgainstReference(t, seed) })
	}
}

func runAgainstReference(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 7))
	e := newKafka()
	ref := newReference(seed%4 == 3)
	if ref.isUserModel {
		e = newEnforcer()
	}
	newFakeStore(e)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go e.runExpiry(ctx)
	time.Sleep(time.Millisecond)
	handles := map[[2]string]*Client{}
	for _, u := range []string{"a", "b", "c"} {
		for _, c := range []string{"x", "xy", "xyz", "z", ""} {
			handles[[2]string{u, c}] = e.Client(u, c)
		}
	}
	for step := range 160 {
		switch r.IntN(10) {
		case 0:
			changeBase(e, ref, r)
		case 1:
			changeObserved(e, ref, r)
		case 2:
			time.Sleep(time.Duration(1+r.IntN(5)) * time.Second)
			synctest.Wait()
		default:
			changeSome(t, e, ref, r)
		}
		checkReference(t, e, ref, handles)
		checkObserved(t, e, ref, handles)
		if t.Failed() {
			t.Fatalf("seed %d, step %d", seed, step)
		}
	}
	time.Sleep(time.Minute)
	for entity := range maps.Keys(ref.set) {
		for key := range ref.set[entity] {
			alter(e, model.ComponentsOf(entity), remove(key))
		}
	}
	e.SetCredentials(nil, nil)
	sweepAll(e, time.Now().Add(2*time.Hour))
	isEmpty := len(e.accounts.all)+e.accounts.configured+e.accounts.pairs+e.overrideBytes+len(e.expiring) == 0
	if !isEmpty || e.countByLevel != [model.MaxLevels]int{} || e.countByPrefix != newKafka().countByPrefix {
		t.Fatalf("seed %d: %d accounts, %d named, %d pairs, %d bytes of overrides, %d expiring and the counts %v are left over",
			seed, len(e.accounts.all), e.accounts.configured, e.accounts.pairs, e.overrideBytes, len(e.expiring), e.countByLevel)
	}
}

func changeObserved(e *Enforcer, ref *reference, r *rand.Rand) {
	p := &policy.Policy{Observed: map[kafka.Entity]tenant.Rates{}}
	ref.observed = map[kafka.Entity]model.Limits{}
	for range r.IntN(8) {
		entity, rate := ref.randomEntity(r), float64(1+r.IntN(1000))
		p.Observed[entity], ref.observed[entity] = tenant.Rates{Produce: rate, Observe: true}, model.Limits{kafka.ProducerByteRate: rate}
	}
	e.SetPolicy(p)
}

func checkObserved(t *testing.T, e *Enforcer, ref *reference, handles map[[2]string]*Client) {
	t.Helper()
	for id, c := range handles {
		want, owner := ref.ifEnforced(id[0], id[1], kafka.ProducerByteRate)
		if got := observedRate(c, model.Produce); got != want {
			t.Errorf("%q observes %g, want %g", id, got, want)
		} else if l := e.observer.limits[peaks.TrialKey{Owner: owner, Kind: model.Produce}]; want > 0 && (l == nil || l.sharedLimit != c.observed[model.Produce].Load()) {
			t.Errorf("%q does not use the observed bucket of %v", id, owner)
		}
	}
}

func (r *reference) randomEntity(random *rand.Rand) kafka.Entity {
	if r.isUserModel {
		return kafka.UserEntity([]string{"a", "b", "c"}[random.IntN(3)])
	}
	return randomEntity(random)
}

func changeBase(e *Enforcer, ref *reference, r *rand.Rand) {
	users := map[string]model.Limits{}
	ref.base = map[kafka.Entity]model.Limits{}
	for _, u := range []string{"a", "b"} {
		if r.IntN(2) == 0 {
			l := model.Limits{kafka.ProducerByteRate: float64(1 + r.IntN(1000)), kafka.RequestPercentage: 50}
			users[u], ref.base[kafka.UserEntity(u)] = l, l
		}
	}
	e.SetCredentials(users, nil)
}

// randomOps returns a valid change of an entity, and applies it to the reference.
func (r *reference) randomOps(entity kafka.Entity, random *rand.Rand) (ops []model.Op) {
	keys := []string{kafka.ProducerByteRate, kafka.ConsumerByteRate, kafka.RequestPercentage, kafka.ControllerMutationRate}
	next, touched := model.Limits{}, false
	maps.Copy(next, r.set[entity])
	if r.isUserModel {
		keys = keys[:3]
		if len(next) == 0 {
			maps.Copy(next, r.base[entity])
		}
	}
	if r.expiring[entity] == nil {
		r.expiring[entity] = map[string]referenceValue{}
	}
	// Values end half a second away from the times at which they are checked.
	expires, life := random.IntN(3) == 0, time.Duration(1500+1000*random.IntN(20))*time.Millisecond
	for _, key := range keys {
		_, inFile := r.base[entity][key]
		_, isSet := next[key]
		switch v := float64(1 + random.IntN(1000)); {
		case random.IntN(3) > 0:
		case expires:
			ops = append(ops, set(key, v))
			r.expiring[entity][key] = referenceValue{v, time.Now().Add(life)}
		case random.IntN(2) == 0:
			ops = append(ops, set(key, v))
			next[key], touched = v, true
			delete(r.expiring[entity], key)
		case r.expiring[entity][key].end.After(time.Now()):
			ops = append(ops, remove(key))
			delete(r.expiring[entity], key)
		case !inFile || isSet || r.isUserModel:
			ops = append(ops, remove(key))
			touched = touched || isSet
			delete(next, key)
		}
	}
	if touched {
		r.set[entity] = next
	}
	if expires && len(ops) > 0 {
		ops = append(ops, lifetime(life))
	}
	return ops
}

func changeSome(t *testing.T, e *Enforcer, ref *reference, r *rand.Rand) {
	var entries []Alteration
	seen := map[kafka.Entity]bool{}
	for range 1 + r.IntN(3) {
		if entity := ref.randomEntity(r); !seen[entity] {
			seen[entity] = true
			entries = append(entries, Alteration{model.ComponentsOf(entity), ref.randomOps(entity, r)})
		}
	}
	for _, result := range e.Alter(context.Background(), time.Now(), entries, false) {
		if result.Err != nil {
			t.Fatalf("%v: %v", model.FormatComponents(result.Components), result.Err)
		}
	}
}

func randomEntity(r *rand.Rand) (e kafka.Entity) {
	for e == (kafka.Entity{}) {
		name := func(names ...string) kafka.EntityName {
			switch i := r.IntN(len(names) + 3); {
			case i < len(names):
				return kafka.Named(names[i])
			case i == len(names):
				return kafka.EntityName{Present: true, Default: true}
			}
			return kafka.EntityName{}
		}
		e = kafka.Entity{User: name("a", "b", "c"), ClientID: name("x", "xy", "z")}
		e.ClientID.Prefix = model.IsNamed(e.ClientID) && r.IntN(2) == 0
	}
	return e
}

func checkReference(t *testing.T, e *Enforcer, ref *reference, handles map[[2]string]*Client) {
	t.Helper()
	owners := map[model.Kind]map[kafka.Entity]float64{}
	for k, key := range keyOf {
		if ref.isUserModel && k >= model.Directions {
			continue
		}
		owners[k] = map[kafka.Entity]float64{}
		scale := 1.0
		if k == model.Request {
			scale = model.Percent
		}
		for id, c := range handles {
			want, owner := ref.resolve(id[0], id[1], key)
			if got := limitOf(c, k); got != want*scale {
				t.Errorf("%q has %v %g, want %g", id, k, got, want*scale)
			}
			if want > 0 {
				owners[k][owner] = want * scale
				if a := e.accounts.get(owner); a == nil || a.buckets[k] != c.bucket(k) {
					t.Errorf("%q does not use the %v bucket of %v", id, k, owner)
				}
			}
		}
	}
	for _, a := range e.accounts.all {
		for k, b := range a.buckets {
			if b == nil {
				continue
			}
			got := b.Rate()
			if want, paid := owners[model.Kind(k)][a.owner]; paid && got != want || !paid && got != model.Unlimited && !isReachable(ref, a.owner, keyOf[model.Kind(k)]) {
				t.Errorf("the bucket of %v has %v %g", a.owner, model.Kind(k), got)
			}
		}
	}
}

// isReachable reports whether any client, connected or not, would use owner's bucket.
func isReachable(ref *reference, owner kafka.Entity, key string) bool {
	return slices.ContainsFunc([]string{owner.User.Name, "unknown"}, func(u string) bool {
		return slices.ContainsFunc([]string{owner.ClientID.Name, owner.ClientID.Name + "-unknown", "unknown"}, func(c string) bool {
			_, resolved := ref.resolve(u, c, key)
			return resolved == owner
		})
	})
}
