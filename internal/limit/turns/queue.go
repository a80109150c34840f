package turns

import "slices"

// Queue hands out the items of several tenants round-robin, and those of each tenant in order. Its zero
// value is empty. It is not safe for concurrent use.
type Queue[T any] struct {
	round []Tenant       // the tenants that have items, the next one first
	items map[Tenant][]T // never empty
}

// Tenants returns the number of tenants that have items.
func (q *Queue[T]) Tenants() int { return len(q.round) }

// Push adds an item after the tenant's others.
func (q *Queue[T]) Push(tenant Tenant, item T) {
	if q.items == nil {
		q.items = map[Tenant][]T{}
	}
	items := q.items[tenant]
	if items == nil {
		q.round = append(q.round, tenant)
	}
	q.items[tenant] = append(items, item)
}

// Pop removes the oldest item of the next tenant. There must be one.
func (q *Queue[T]) Pop() T {
	tenant := q.round[0]
	q.round = slices.Delete(q.round, 0, 1)
	items := q.items[tenant]
	if len(items) == 1 {
		delete(q.items, tenant)
	} else {
		q.items[tenant] = items[1:]
		q.round = append(q.round, tenant)
	}
	return items[0]
}

// Remove removes those of a tenant's items that match.
func (q *Queue[T]) Remove(tenant Tenant, match func(T) bool) {
	if items := slices.DeleteFunc(q.items[tenant], match); len(items) > 0 {
		q.items[tenant] = items
		return
	}
	delete(q.items, tenant)
	q.round = slices.DeleteFunc(q.round, func(other Tenant) bool { return other == tenant })
}
