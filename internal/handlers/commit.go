package handlers

import (
	"context"
	"slices"
	"time"

	"kaasd/internal/metadata"
	"kaasd/internal/quota"
)

// update commits what plan adds to the metadata. The plan is work of the
// request, the wait for others and for the disk is not.
func (c *call) update(plan func(*metadata.Draft) error) error {
	began, planned := time.Now(), time.Duration(0)
	_, err := c.h.Metadata.Update(c.ctx, func(d *metadata.Draft) error {
		at := time.Now()
		err := plan(d)
		planned += time.Since(at)
		return err
	})
	c.committing += time.Since(began) - planned
	return err
}

// forAlter is the context for a change of quotas, which waits for others, and
// commits.
func (c *call) forAlter() context.Context {
	return quota.Waiting(c.ctx, func() func() {
		began := time.Now()
		return func() { c.committing += time.Since(began) }
	})
}

// addCommitWait records the time since start as spent waiting for a commit.
func (c *call) addCommitWait(start time.Time) { c.committing += time.Since(start) }

// updateEach commits the items of a request together. It calls plan for each
// item whose entry in errs is nil, and stores the result there. If the commit
// fails, its error goes to the items that had succeeded. With validateOnly
// nothing is committed.
//
// plan may run more than once per item, and only the last run counts. A request
// without a valid item does not take the commit lock, so unauthorized clients
// cannot delay others.
func (c *call) updateEach(errs []error, validateOnly bool, plan func(d *metadata.Draft, i int) error) {
	if !slices.Contains(errs, nil) {
		return
	}
	rejected := slices.Clone(errs)
	planAll := func(d *metadata.Draft) error {
		for i := range errs {
			if rejected[i] == nil {
				errs[i] = plan(d, i)
			}
		}
		return nil
	}
	if validateOnly {
		failed(errs, c.h.Metadata.Try(planAll))
		return
	}
	failed(errs, c.update(planAll))
}

// failed gives those without a fault that of the commit.
func failed(faults []error, err error) []error {
	for i := range faults {
		if faults[i] == nil {
			faults[i] = err
		}
	}
	return faults
}
