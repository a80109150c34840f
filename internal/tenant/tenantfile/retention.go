package tenantfile

import (
	"context"
	"errors"
	"maps"
	"slices"

	"kaasd/internal/tenant/stored"
)

// storeLongerRetention stores the higher or removed total retention of each pending entry, because
// the old one goes on deleting records. That needs no plan, so no other obstacle applies to it.
func (r *round) storeLongerRetention(ctx context.Context, updates Updates) {
	for _, u := range updates {
		u.part = u.longerRetention()
		if u.part == nil {
			continue
		}
		i := slices.IndexFunc(r.pending, func(p Pending) bool { return p.Tenant == u.Entry.Name })
		if i < 0 {
			continue
		}
		// The tenant is outdated if this round has stored its removals. That starts another round.
		err := r.broker.Store(ctx, Updates{u})
		if err != nil && !errors.Is(err, ErrOutdated) {
			r.pending[i].Reason += "; its new total_retention is not applied either: " + shorten(err.Error())
		}
	}
}

// longerRetention returns the part of u that raises or removes the total retention, or nil.
func (u Update) longerRetention() *removals {
	const key = stored.KeyTotalRetention
	if u.Old == nil || u.Old.TotalRetention == 0 {
		return nil
	}
	value, isChanged := u.changes()[key]
	keepsMore := value == "" || u.Entry.TotalRetention > u.Old.TotalRetention
	if !isChanged || !keepsMore {
		return nil
	}
	part := &removals{changes: map[string]string{key: value}, fromFile: maps.Clone(u.Old.FromFile)}
	switch {
	case value == "":
		delete(part.fromFile, key)
	case len(part.fromFile) > 0: // otherwise it must stay a first declaration
		part.fromFile[key] = value
	}
	return part
}
