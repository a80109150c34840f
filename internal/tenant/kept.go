package tenant

import (
	"slices"
	"time"

	"kaasd/internal/limit"
)

// The fair rule alone stops the largest holder of the disk first, whichever tenant has caused the growth. So a large
// tenant keeps the limit that it has, up to a little more than its peak of the last day. The other tenants' fair limits
// count it at that kept limit, so that all limits together fit the disk.
//
// The limits are not stored. After a restart, each large tenant keeps a little more than it holds.

// keeper is a tenant with a kept limit for Storage.
type keeper struct {
	account *account
	limit   int64
	peaks   [24]int64 // by hour, the newest first
	hour    time.Time // when peaks[0] began
}

// kept returns the kept limit of a for r, or 0, and how much the other tenants keep beyond what they hold.
func (l *Ledger) kept(a *account, r Resource) (own, unusedByOthers int64) {
	if keepers := l.keepers.Load(); r == Storage && keepers != nil {
		return sumKept(*keepers, a)
	}
	return 0, 0
}

func sumKept(keepers []keeper, a *account) (own, unusedByOthers int64) {
	for i := range keepers {
		if k := &keepers[i]; k.account == a {
			own = k.limit
		} else {
			unusedByOthers += max(0, k.limit-k.account.used[Storage].Load())
		}
	}
	return own, unusedByOthers
}

// UpdateKeptLimits follows the tenants' use of the disk. One goroutine calls it about once a second.
func (l *Ledger) UpdateKeptLimits(now time.Time) {
	size := l.BudgetSize(Storage)
	if size == 0 || l.unfair.Load() {
		l.keepers.Store(nil)
		return
	}
	// The fair rule stops small tenants last anyway. Leaving them out bounds the work of each probe.
	small := size / 100
	var keepers []keeper
	if previous := l.keepers.Load(); previous != nil {
		keepers = slices.Clone(*previous)
	}
	known := len(keepers)
	for _, a := range l.liveAccounts() {
		if !a.name.IsZero() && a.used[Storage].Load() > small && !slices.ContainsFunc(keepers, func(k keeper) bool { return k.account == a }) {
			a.departedStorage.Store(0)
			keepers = append(keepers, keeper{account: a, hour: now})
		}
	}
	for i := range keepers {
		k := &keepers[i]
		used := k.account.used[Storage].Load()
		_, unused := sumKept(keepers, k.account)
		left := size - (l.Total(Storage) - used) - unused
		if i >= known {
			k.limit = used + (left-used)/2
		}
		peak := k.notePeak(used, now)
		// The margin shrinks with the tenant, or fifty small ones would keep the whole disk. If something else fills the
		// disk, the limits shrink too, and leave some space for small tenants.
		k.limit = min(max(k.limit, limit.FairMax(left)), peak+min(size/50, peak/10), left-small)
		if pool := k.account.pool.Load(); pool.applies(Storage) && !pool.Observe {
			k.limit = min(k.limit, pool.Limits[Storage])
		}
	}
	keepers = slices.DeleteFunc(keepers, func(k keeper) bool { return slices.Max(k.peaks[:]) <= small })
	l.keepers.Store(&keepers)
}

// notePeak records what the tenant holds, and returns its peak of the last day. Topics that were deleted, or have moved
// to another tenant, no longer count, so that deleting a runaway topic frees its space at once.
func (k *keeper) notePeak(used int64, now time.Time) int64 {
	departed := k.account.departedStorage.Swap(0)
	for i := range k.peaks {
		k.peaks[i] -= departed
	}
	for ; now.Sub(k.hour) >= time.Hour; k.hour = k.hour.Add(time.Hour) {
		copy(k.peaks[1:], k.peaks[:])
		k.peaks[0] = 0
	}
	k.peaks[0] = max(k.peaks[0], used)
	return slices.Max(k.peaks[:])
}
