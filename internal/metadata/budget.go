package metadata

import (
	"cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// entryKind is a kind of entry with its own memory budget. Quota overrides also have
// one, which package quota enforces.
type entryKind int

const (
	scramEntries entryKind = iota
	aclEntries
	groupEntries
	numEntryKinds
)

// entryOverhead is the estimated size of an entry's structs, map slots and ACL
// index slots. Names and salts count in addition.
var entryOverhead = [numEntryKinds]int{scramEntries: 512, aclEntries: 768, groupEntries: 1024}

// budgetErrors are format strings that take the budget and the entry overhead.
var budgetErrors = [numEntryKinds]string{
	scramEntries: "SCRAM credentials set through the API would exceed their memory budget of %d bytes (each takes %d plus its user name and salt): " +
		"raise memory.limit, delete some, or move users to the credentials file",
	aclEntries: "ACLs would exceed their memory budget of %d bytes (each takes %d plus its names): " +
		"raise memory.limit, delete some, or use prefixed or wildcard ACLs",
	groupEntries: "group configs would exceed their memory budget of %d bytes (each group takes %d plus its ID and configs): " +
		"raise memory.limit, delete some, or use the broker's group.* defaults",
}

func (o *Options) budget(kind entryKind) int {
	switch kind {
	case groupEntries:
		return int(cmp.Or(o.GroupConfigBudget, defaultBudgets.GroupConfigs))
	case scramEntries:
		return int(cmp.Or(o.SCRAMBudget, defaultBudgets.SCRAM))
	}
	return int(cmp.Or(o.ACLBudget, defaultBudgets.ACLs))
}

var defaultBudgets = limit.NewBudgets(0)

// MemoryUsage returns how many bytes of each budget are in use.
func (m *Image) MemoryUsage() (scram, acls, groupConfigs int64) {
	return int64(m.usage[scramEntries]), int64(m.usage[aclEntries]), int64(m.usage[groupEntries])
}

// entryChange is a Change that counts against a memory budget.
type entryChange interface {
	// growth returns the bytes that the change adds, which can be negative.
	growth(m *Image) (kind entryKind, bytes int)
	// checkNew applies the limits that replay does not, such as field lengths.
	checkNew(m *Image) error
}

// checkBudget returns an error if the changes together would exceed a budget. Changes
// that add no bytes pass even if the image is already over budget.
func (m *Image) checkBudget(changes []Change) error {
	more, err := m.growthOf(changes)
	if err != nil {
		return err
	}
	for kind, bytes := range more {
		budget := m.opts.budget(entryKind(kind))
		if bytes > 0 && !m.opts.Overdraft.Allows(int64(m.usage[kind]+bytes), int64(budget)) {
			return kafka.Errorf(kafka.PolicyViolation, budgetErrors[kind], budget, entryOverhead[kind])
		}
	}
	return nil
}

// growthOf returns the bytes that changes add to each budget, or the error of checkNew.
func (m *Image) growthOf(changes []Change) (more [numEntryKinds]int, err error) {
	for _, c := range changes {
		e, counts := c.(entryChange)
		if !counts {
			continue
		}
		if err := e.checkNew(m); err != nil {
			return more, err
		}
		kind, bytes := e.growth(m)
		more[kind] += bytes
	}
	return more, nil
}

// charge accounts for a change. Call it before modifying the draft.
func (d *Draft) charge(c entryChange) {
	kind, bytes := c.growth(&d.Image)
	d.usage[kind] += bytes
}
