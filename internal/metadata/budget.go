package metadata

import (
	"cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/limit"
)

// entries are a sort of entries that has a bound of its own. Whoever has the right
// to make SCRAM credentials or ACLs could make any number of them, and all are in
// memory. Quotas have a bound of the same kind where they are judged.
type entries int

const (
	scramEntries entries = iota
	aclEntries
	sorts
)

// entryOverhead is the estimated size of an entry's structs, map slots and ACL
// index slots. Names and salts count in addition.
var entryOverhead = [sorts]int{scramEntries: 512, aclEntries: 768}

// budgetErrors are format strings that take the budget and the entry overhead.
var budgetErrors = [sorts]string{
	scramEntries: "SCRAM credentials set through the API would exceed their memory budget of %d bytes (each takes %d plus its user name and salt): delete some, or move users to the credentials file",
	aclEntries:   "ACLs would exceed their memory budget of %d bytes (each takes %d plus its names): delete some, or use prefixed or wildcard ACLs",
}

func (o *Options) budget(kind entries) int {
	if kind == scramEntries {
		return int(cmp.Or(o.SCRAMBudget, defaultBudgets.SCRAM))
	}
	return int(cmp.Or(o.ACLBudget, defaultBudgets.ACLs))
}

var defaultBudgets = limit.NewBudgets(0)

// entryChange is a change of one entry that counts.
type entryChange interface {
	// adds is how many bytes more the entries of the sort take with the change;
	// below zero where they take less.
	adds(m *Image) (sort entries, bytes int)
	// checkSize says what is too long in an entry that is not there yet.
	checkSize(m *Image) error
}

// checkRoom says why there is no room for changes together: never where they add
// nothing, as what replaces and what deletes, however much is there already.
func (m *Image) checkRoom(changes []Change) error {
	var more [sorts]int
	for _, c := range changes {
		e, counts := c.(entryChange)
		if !counts {
			continue
		}
		if err := e.checkSize(m); err != nil {
			return err
		}
		sort, bytes := e.adds(m)
		more[sort] += bytes
	}
	for sort, bytes := range more {
		if budget := m.env.budget(entries(sort)); bytes > 0 && m.held[sort]+bytes > budget {
			return kafka.Errorf(kafka.PolicyViolation, budgetErrors[sort], budget, entryOverhead[sort])
		}
	}
	return nil
}

// hold counts what a change adds. It comes before the change is made.
func (d *Draft) hold(c entryChange) {
	sort, bytes := c.adds(&d.Image)
	d.held[sort] += bytes
}
