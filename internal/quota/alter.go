package quota

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

// Alteration is one entry of an AlterClientQuotas request (KIP-546).
type Alteration struct {
	Components []model.Component
	Ops        []model.Op
}

// Result is the outcome for one entity. Either all of its operations were
// applied, or none were and Err is set.
type Result struct {
	// Components echoes the request. If a type is repeated, the kafka model
	// keeps only its last name.
	Components []model.Component
	Err        *kafka.Error
	Old, New   model.Limits // effective quotas before and after; nil if rejected

	End          time.Time // of the values that were set, if they expire
	Ended        []string  // the keys whose expiring value was removed or replaced
	OnlyExpiring bool      // no lasting value was concerned

	// Mistake is set if the change gives a quota to a name that probably matches no client.
	Mistake string
	// KeptByFile names the file whose quotas still apply, although the change has asked to remove them.
	KeptByFile string
	Lifted     []LiftedQuota // by key
}

// maxChanges is the number of values that one request may change, as in Kafka.
const maxChanges = 10_000

// change is the state of one entity during Alter.
type change struct {
	result  Result
	entity  kafka.Entity
	address netip.Addr // of a named ip entity
	ops     []model.Op
	entries int // request entries that name the entity

	lifetime time.Duration // of the values that ops set; 0 if they last
	restores bool          // a removal returns its key to the file's value; see kafka.QuotaRestore
	author   string

	// Set by plan.
	stored, next           model.Limits // the override before and after
	expiring, nextExpiring []model.Expiring
	touched                int // values set or removed
}

// Alter validates the entries and, unless validateOnly is set, applies the valid
// ones. When it returns they are committed to the Store, if there is one, and
// live buckets have their new rates. It returns one result per distinct entity,
// in order of first appearance. An entity that appears twice is rejected.
func (e *Enforcer) Alter(ctx context.Context, now time.Time, entries []Alteration, validateOnly bool) []Result {
	return e.alter(ctx, now, entries, validateOnly, nil)
}

// alter is Alter if tenantOf is nil, and otherwise AlterAsAdmin.
func (e *Enforcer) alter(ctx context.Context, now time.Time, entries []Alteration, validateOnly bool, tenantOf func() (StoredTenant, error)) []Result {
	changes := e.validate(ctx, entries, tenantOf != nil)
	e.checkExpiring(ctx, changes)
	changes = e.commitChanges(ctx, now, changes, validateOnly, tenantOf)
	results := make([]Result, len(changes))
	for i, c := range changes {
		results[i] = c.result
		switch {
		case validateOnly:
		case c.result.Err != nil:
			e.rejected.Add(1)
		default:
			e.applied.Add(1)
		}
	}
	return results
}

// validate makes one change per entity and runs the checks that do not depend
// on stored quotas.
func (e *Enforcer) validate(ctx context.Context, entries []Alteration, byAdmin bool) []change {
	var changes []change
	index := map[string]int{}
	for _, entry := range entries {
		parts := e.model.Distinct(entry.Components)
		id := model.EntityKey(parts)
		if i, duplicate := index[id]; duplicate {
			c := &changes[i]
			c.entries++
			c.reject(kafka.Errorf(kafka.InvalidRequest, "duplicate entity: %s is named %d times in the request; none of its entries were applied",
				model.FormatComponents(parts), c.entries))
			continue
		}
		c := change{result: Result{Components: parts}, ops: entry.Ops, entries: 1, author: authorOf(ctx)}
		c.entity, c.result.Err = e.model.ParseEntity(parts)
		if byAdmin && c.result.Err == nil && !model.IsNamed(c.entity.User) {
			c.reject(errNotMember) // before the name of an ip entity is resolved
		}
		index[id] = len(changes)
		changes = append(changes, c)
	}
	e.resolveHosts(ctx, changes)
	for i := range changes {
		if c := &changes[i]; c.result.Err == nil {
			e.checkOps(c)
			e.checkNames(c)
		}
	}
	return changes
}

// checkOps takes kaasd's own operations out of a change, and validates the others.
func (e *Enforcer) checkOps(c *change) {
	isMarker := func(op model.Op) bool { return op.Remove && op.Key == kafka.QuotaRestore }
	if i := slices.IndexFunc(c.ops, isMarker); i >= 0 && e.model.OverridesAllKeys {
		c.ops = slices.Concat(c.ops[:i], c.ops[i+1:])
		c.restores = true
	}
	c.ops, c.lifetime, c.result.Err = model.CutLifetime(c.ops)
	if c.result.Err == nil {
		c.result.Err = e.model.CheckOps(c.entity, c.ops)
	}
}

// checkNames looks for a mistaken name in a change that sets a value. The user model rejects it. The kafka model
// accepts it, as Kafka does. Both can remove the quotas of such a name.
func (e *Enforcer) checkNames(c *change) {
	if c.result.Err != nil || !slices.ContainsFunc(c.ops, func(op model.Op) bool { return !op.Remove }) {
		return
	}
	for _, part := range c.result.Components {
		if part.Name != nil {
			c.result.Mistake = cmp.Or(c.result.Mistake, kafka.QuotaNameMistake(part.Type, *part.Name))
		}
	}
	if c.result.Mistake != "" && e.model.OverridesAllKeys {
		c.reject(kafka.Errorf(kafka.InvalidRequest, "a quota for %.300s would limit nobody: %s", c.entity, c.result.Mistake))
	}
}

// commitChanges plans validated changes, commits them unless validateOnly is set, and
// returns their outcomes.
func (e *Enforcer) commitChanges(
	ctx context.Context, now time.Time, validated []change, validateOnly bool, tenantOf func() (StoredTenant, error),
) []change {
	changes, planned := validated, false
	isStored := e.model.Durable || e.concernsExpiring(validated)
	err := e.commit(ctx, now, isStored, validateOnly, func(stored func(kafka.Entity) Setting) []Setting {
		changes, planned = slices.Clone(validated), true // each attempt starts over
		return e.plan(changes, now, stored, tenantOf)
	})
	if err == nil {
		return changes
	}
	for i := range changes {
		if c := &changes[i]; c.result.Err == nil && (c.touched > 0 || !planned) {
			c.reject(kafka.Errorf(kafka.CodeOf(err), "%s", kafka.MessageOf(err)))
		}
	}
	return changes
}

// plan merges each valid change onto its stored override, rejects those that
// exceed a limit, and returns the settings to commit. A change that touches no
// value yields no setting, so it does not turn base quotas into an override.
func (e *Enforcer) plan(changes []change, now time.Time, stored func(kafka.Entity) Setting, tenantOf func() (StoredTenant, error)) []Setting {
	e.mu.RLock()
	base, used := e.base, e.overrideBytes // SetCredentials replaces base and never modifies it
	e.mu.RUnlock()
	admin := e.newAdminPlan(tenantOf, used)
	var settings []Setting
	touched := 0
	for i := range changes {
		c := &changes[i]
		if c.result.Err != nil {
			continue
		}
		s := stored(c.entity)
		c.stored, c.expiring = s.Limits, e.withoutEnded(s)
		l := layers{model: &e.model, entity: c.entity, files: base.files(c.entity)}.with(c.stored, c.expiring)
		if err := admin.check(c, l); err != nil {
			c.reject(err)
			continue
		}
		e.merge(c, l, now)
		if touched += c.touched; c.result.Err != nil || c.touched == 0 {
			continue
		}
		growth, err := e.checkMemory(c, used)
		if err == nil {
			err = admin.checkPart(used, growth)
		}
		if err != nil {
			c.reject(err)
			continue
		}
		used += growth
		settings = append(settings, Setting{Entity: c.entity, Limits: c.next, Address: c.address, Expiring: c.nextExpiring})
	}
	if touched <= maxChanges {
		return settings
	}
	err := kafka.Errorf(kafka.PolicyViolation, "the request changes %d values, which exceeds the maximum of %d; split it", touched, maxChanges)
	for i := range changes {
		changes[i].reject(err)
	}
	return nil
}

// merge applies the operations to the expiring values of l, and then to those beneath.
func (e *Enforcer) merge(c *change, l layers, now time.Time) {
	c.result.Old = l.effective()
	ops := c.mergeExpiring(now)
	next, touched, err := e.mergeLasting(c, ops, l)
	if err != nil {
		c.reject(err)
		return
	}
	c.next = c.stored
	if touched > 0 {
		c.next = next
		c.touched += touched
	}
	l = l.with(c.next, c.nextExpiring)
	c.result.New = l.effective()

	files := l.inFiles()
	for i := range e.model.Keys {
		k := &e.model.Keys[i]
		inFile := files.own(k)
		switch {
		case !inFile.isSet():
		case len(c.stored) == 0 && len(c.next) == 0 && touched > 0:
			// An override without values does not exist, so the file's quotas return at once.
			c.result.KeptByFile = fileName(inFile.source)
		case c.result.New[k.Name] == 0 && !maps.Equal(c.result.Old, c.result.New):
			c.result.Lifted = append(c.result.Lifted, LiftedQuota{c.entity.User.Name, k.Name, inFile.limit, fileName(inFile.source)})
		}
	}
}

// mergeLasting applies ops to the lasting quotas (user model) or to the override alone (kafka model).
func (e *Enforcer) mergeLasting(c *change, ops []model.Op, l layers) (next model.Limits, touched int, err *kafka.Error) {
	m, files := &e.model, l.inFiles()
	base := files.effective()
	next = model.Limits{}
	if m.OverridesAllKeys {
		maps.Copy(next, l.lasting().effective())
	} else {
		maps.Copy(next, c.stored)
	}
	for _, op := range ops {
		old, isSet := next[op.Key]
		switch inFile, inBase := base[op.Key]; {
		case !op.Remove:
			if !isSet || old != op.Value || m.OverridesAllKeys {
				next[op.Key] = op.Value
				touched++
			}
		case inBase && c.restores:
			next[op.Key] = inFile
			touched++
		case isSet:
			delete(next, op.Key)
			touched++
		case inBase && !m.OverridesAllKeys:
			k, _ := m.Key(op.Key)
			return nil, 0, kafka.Errorf(kafka.InvalidRequest,
				"%s of %s comes from the %s: change it there", op.Key, c.entity, fileName(files.own(k).source))
		}
	}
	if c.restores && len(ops) > 0 && maps.Equal(next, base) {
		return nil, len(c.stored), nil // an override that repeats the files would hide their next change
	}
	return next, touched, nil
}

// LiftedQuota is a user's quota in a file that an override hides and does not replace.
type LiftedQuota struct {
	User, Key string
	Value     float64
	File      string // "credentials file" or "policy file"
}

func (c *change) reject(err *kafka.Error) {
	c.result = Result{Components: c.result.Components, Err: err}
}
