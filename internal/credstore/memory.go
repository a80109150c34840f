package credstore

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"

	"kaasd/internal/input/watch"
)

// Estimated heap sizes in bytes. At the peak of a reload the process holds the
// file, the findings, the old and new snapshots, and the quota enforcer's state.
// The estimate assumes that both snapshots are equally large.
const (
	userBytes     = 200 // a User and its index entries
	scramBytes    = 130 // a SCRAM credential, without its salt and keys
	quotaMapBytes = 450 // one distinct User.Quotas map, with heap fragmentation
	ratesBytes    = 80  // User.Rates, and its entry in the enforcer's map
	enforcerBytes = 650 // the enforcer's state for a user with quotas
	aclRuleBytes  = 600 // the authorizer's index of one rule
	aclBytes      = 200 // an ACL in its User and in the Snapshot, with spare slice capacity
	findingBytes  = 200 // a Finding and spare slice capacity, without its text
)

// reloadMemory estimates the user's share of a reload, apart from the quota map.
func (u *User) reloadMemory() int64 {
	size := userBytes + len(u.Username) + len(u.AuthType) + len(u.TLSCN)
	if c := u.Scram; c != nil {
		size += scramBytes + len(c.Salt) + len(c.StoredKey) + len(c.ServerKey)
	}
	if a := u.ServiceAccount; a != nil {
		size += len(a.Name) + len(a.Namespace)
	}
	if u.Rates != nil {
		size += ratesBytes
	}
	if u.HasQuotas() {
		return 2*int64(size) + enforcerBytes
	}
	return 2 * int64(size)
}

func overBudgetError(budget int64) error {
	return fmt.Errorf("reloading the file needs more than its memory budget of %d MiB (raise memory.limit and restart, or remove users)", budget>>20)
}

// readWithin reads the file unless its size alone rules out a reload. Decoding
// copies the file, so it can use half of the budget.
func readWithin(read watch.ReadFunc, path string, budget int64) ([]byte, error) {
	if budget == 0 || budget/2 >= MaxSize {
		return read(path, MaxSize)
	}
	data, err := read(path, budget/2)
	if errors.Is(err, watch.ErrTooLarge) {
		return nil, overBudgetError(budget)
	}
	return data, err
}

// collectIfLarge frees garbage between the phases of a large reload. Each phase
// allocates faster than a concurrent collection frees, and would overshoot the limit.
// Far from the limit it does nothing, because the next phase must fault the memory in again.
func (s *Store) collectIfLarge(snapshot *Snapshot) {
	large := s.budget > 0 && snapshot.reloadMemory > s.budget/4
	if large && mappedMemory()+snapshot.reloadMemory > s.budget {
		debug.FreeOSMemory()
	}
}

// mappedMemory returns the bytes that count against the garbage collector's soft limit.
func mappedMemory() int64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.Sys - m.HeapReleased)
}
