package quota

import (
	"cmp"
	"slices"
	"sync/atomic"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/sorted"
)

// account holds an entity's own quotas and the buckets it owns. It is guarded by
// Enforcer.mu. The field order keeps it at 192 bytes, with the fields that a
// lookup reads first.
type account struct {
	limits     [model.Kinds]float64        // the entity's own quotas, in bucket units per second; 0 is none
	buckets    [model.Kinds]*bucket.Bucket // created on first use
	index      int32                       // in accounts.all
	level      int8                        // precedence level of the entity's quotas
	configured bool                        // has a base quota or an override

	// With mu only read-locked, these three also require accountSeries.mu.
	tracked  bool           // counts in per-entity series: it was configured, near its limit or throttled
	exported bool           // has its own series
	series   *seriesHistory // nil until it is exported or a scrape finds traffic

	owner    kafka.Entity
	override model.Packed
}

// accounts indexes the entities that have a quota or a bucket.
type accounts struct {
	users, clients map[string]*account // entities with one named component, the common case
	others         map[kafka.Entity]*account
	all            []*account
	pairs          int // accounts of a named user and a client ID or prefix
	configured     int // accounts with their own quota

	// listed is the result of byUser, or nil until that is next needed.
	listed atomic.Pointer[sorted.List[*account]]
}

func newAccounts() *accounts {
	return &accounts{users: map[string]*account{}, clients: map[string]*account{}, others: map[kafka.Entity]*account{}}
}

// get returns the account of an entity, or nil.
func (t *accounts) get(e kafka.Entity) *account {
	switch model.OwnerTypeOf(e) {
	case model.OwnerUser:
		return t.users[e.User.Name]
	case model.OwnerClient:
		return t.clients[e.ClientID.Name]
	}
	return t.others[e]
}

// create adds an account for an entity that has none.
func (t *accounts) create(e kafka.Entity, level int8) *account {
	a := &account{owner: e, index: int32(len(t.all)), level: level}
	t.all = append(t.all, a)
	switch model.OwnerTypeOf(e) {
	case model.OwnerUser:
		t.users[e.User.Name] = a
	case model.OwnerClient:
		t.clients[e.ClientID.Name] = a
	case model.OwnerPair, model.OwnerUserPrefix:
		t.pairs++
		t.others[e] = a
	default:
		t.others[e] = a
	}
	return a
}

func (t *accounts) remove(a *account) {
	last := t.all[len(t.all)-1]
	t.all[a.index], last.index = last, a.index
	t.all[len(t.all)-1] = nil
	t.all = t.all[:len(t.all)-1]
	switch model.OwnerTypeOf(a.owner) {
	case model.OwnerUser:
		delete(t.users, a.owner.User.Name)
	case model.OwnerClient:
		delete(t.clients, a.owner.ClientID.Name)
	case model.OwnerPair, model.OwnerUserPrefix:
		t.pairs--
		delete(t.others, a.owner)
	default:
		delete(t.others, a.owner)
	}
}

func (t *accounts) unconfigured() int { return len(t.all) - t.configured }

// byUser returns the configured accounts of named users. A read lock on Enforcer.mu is enough.
func (t *accounts) byUser() sorted.List[*account] {
	if list := t.listed.Load(); list != nil {
		return *list
	}
	var named []*account
	for _, a := range t.all {
		if a.configured && model.IsNamed(a.owner.User) {
			named = append(named, a)
		}
	}
	slices.SortFunc(named, compareByUser)
	list := sorted.New(named)
	t.listed.Store(&list)
	return list
}

// relist updates byUser after a change of an override. If it dropped the list instead, one
// tenant's admin could make the others pay for sorting it.
func (t *accounts) relist(a *account) {
	list := t.listed.Load()
	if list == nil || !model.IsNamed(a.owner.User) {
		return
	}
	at := func(other *account) int { return compareByUser(other, a) }
	if a.configured {
		t.listed.Store(new(list.With(at, a)))
	} else {
		t.listed.Store(new(list.Without(at)))
	}
}

func compareByUser(a, b *account) int {
	return cmp.Or(cmp.Compare(a.owner.User.Name, b.owner.User.Name), model.CompareNames(a.owner.ClientID, b.owner.ClientID))
}
