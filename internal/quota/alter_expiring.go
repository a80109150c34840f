package quota

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

type authorKey struct{}

// WithAuthor returns a context in which Alter records user as the one who sets expiring values.
func WithAuthor(ctx context.Context, user string) context.Context {
	return context.WithValue(ctx, authorKey{}, kafka.TruncateName(user))
}

func authorOf(ctx context.Context) string {
	user, _ := ctx.Value(authorKey{}).(string)
	return user
}

// checkExpiring rejects the changes with a lifetime, unless the Store can hold such values.
func (e *Enforcer) checkExpiring(ctx context.Context, changes []change) {
	expires := func(c change) bool { return c.result.Err == nil && c.lifetime > 0 }
	if e.store == nil || !slices.ContainsFunc(changes, expires) {
		return
	}
	endWait := beginWait(ctx)
	err := e.store.CheckExpiring(ctx)
	endWait()
	for i := range changes {
		if err != nil && expires(changes[i]) {
			changes[i].reject(kafka.Errorf(kafka.CodeOf(err), "%s", kafka.MessageOf(err)))
		}
	}
}

// concernsExpiring reports whether any of the changes may set or end an expiring value.
func (e *Enforcer) concernsExpiring(changes []change) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return slices.ContainsFunc(changes, func(c change) bool {
		active := e.activeExpiring(c.entity)
		isExpiring := func(op model.Op) bool {
			return slices.ContainsFunc(active, func(x model.Expiring) bool { return x.Key == op.Key })
		}
		return c.result.Err == nil && (c.lifetime > 0 || slices.ContainsFunc(c.ops, isExpiring))
	})
}

// mergeExpiring applies the operations to the expiring values, and returns those that go on to the values
// beneath. Any operation ends the expiring value of its key. A removal does no more than that.
func (c *change) mergeExpiring(now time.Time) (lasting []model.Op) {
	c.nextExpiring = slices.Clone(c.expiring)
	for _, op := range c.ops {
		i := slices.IndexFunc(c.nextExpiring, func(x model.Expiring) bool { return x.Key == op.Key })
		if i >= 0 {
			c.nextExpiring = slices.Delete(c.nextExpiring, i, i+1)
			c.result.Ended = append(c.result.Ended, op.Key)
		}
		switch {
		case c.lifetime > 0:
			c.result.End = now.Add(c.lifetime).Truncate(time.Millisecond).UTC()
			c.nextExpiring = append(c.nextExpiring, model.Expiring{
				Key: op.Key, Value: op.Value, By: c.author, Start: now.UnixMilli(), End: c.result.End.UnixMilli(),
			})
		case i < 0 || !op.Remove:
			lasting = append(lasting, op)
		}
		if i >= 0 || c.lifetime > 0 {
			c.touched++
		}
	}
	c.result.OnlyExpiring = c.touched > 0 && len(lasting) == 0
	return lasting
}
