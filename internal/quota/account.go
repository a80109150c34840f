package quota

import "kaasd/internal/kafka"

// account holds an entity's own quotas and the buckets it owns. It is guarded by
// Enforcer.mu. The field order keeps it at 192 bytes, with the fields that a
// lookup reads first.
type account struct {
	limits     [kinds]float64 // the entity's own quotas, in bucket units per second; 0 is none
	buckets    [kinds]*bucket // created on first use
	index      int32          // in accounts.all
	level      int8           // precedence level of the entity's quotas
	configured bool           // has a base quota or an override

	// With mu only read-locked, these three also require Enforcer.scrapeMu.
	tracked  bool           // counts in per-entity series: it was configured, near its limit or throttled
	exported bool           // has its own series
	series   *seriesHistory // nil until it is exported or a scrape finds traffic

	owner    kafka.Entity
	override packed
}

// accounts is the table of the entities that have a setting or a bucket.
type accounts struct {
	users, clients map[string]*account // named, alone: the usual ones
	others         map[kafka.Entity]*account
	all            []*account
	pairs          int // with a user and a client id, both named
	named          int // with a setting
}

func newAccounts() *accounts {
	return &accounts{users: map[string]*account{}, clients: map[string]*account{}, others: map[kafka.Entity]*account{}}
}

// get is the account of an entity, or nil.
func (t *accounts) get(e kafka.Entity) *account {
	switch shapeOf(e) {
	case ofUser:
		return t.users[e.User.Name]
	case ofClient:
		return t.clients[e.ClientID.Name]
	}
	return t.others[e]
}

// open makes the account of an entity that has none.
func (t *accounts) open(e kafka.Entity, level int8) *account {
	a := &account{owner: e, index: int32(len(t.all)), level: level}
	t.all = append(t.all, a)
	switch shapeOf(e) {
	case ofUser:
		t.users[e.User.Name] = a
	case ofClient:
		t.clients[e.ClientID.Name] = a
	case ofPair:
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
	switch shapeOf(a.owner) {
	case ofUser:
		delete(t.users, a.owner.User.Name)
	case ofClient:
		delete(t.clients, a.owner.ClientID.Name)
	case ofPair:
		t.pairs--
		delete(t.others, a.owner)
	default:
		delete(t.others, a.owner)
	}
}

// unnamed is how many there are without a setting.
func (t *accounts) unnamed() int { return len(t.all) - t.named }
