package usercmd

import (
	"context"
	"maps"
	"slices"
	"time"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/exit"
	"kaasd/internal/credstore"
	"kaasd/internal/input/duration"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// checkMode refuses to observe one byte rate of a user whose other one is enforced, because that would be lifted.
func checkMode(old *credstore.User, change credstore.Change) error {
	if old == nil || change.Observe == nil || !*change.Observe {
		return nil
	}
	_, namesProduce := change.Quotas[kafka.ProducerByteRate]
	_, namesFetch := change.Quotas[kafka.ConsumerByteRate]
	other := clientquota.Produce
	if namesProduce {
		other = clientquota.Fetch
	}
	if limit := old.Quotas[other.Name]; namesProduce != namesFetch && limit > 0 {
		return exit.Usagef("--mode observe would also lift the enforced %s quota of %s, because one mode covers both byte rates "+
			"(name both to observe both, or try the new one in the policy file)", other.Short, other.Format(limit))
	}
	return nil
}

// noteEffect says what a change of a user's entry does to its clients, if the broker of the file tells.
// The broker need not have loaded either version. h and old may be nil.
func (u *userEdit) noteEffect(ctx context.Context, h *client.HTTP, path, name string, old *credstore.User, change credstore.Change) {
	a, next := u.App, fileUser(path, name)
	if next == nil {
		return
	}
	if h == nil {
		h, _ = brokerOfFile(a, &u.target, path) // no broker may be using the file
	}
	named := slices.Collect(maps.Keys(change.Quotas))
	changesRate := change.Quotas[kafka.ProducerByteRate] > 0 || change.Quotas[kafka.ConsumerByteRate] > 0
	for _, key := range []string{kafka.ProducerByteRate, kafka.ConsumerByteRate} {
		if (change.Observe != nil || change.Burst != nil) && next.AllQuotas()[key] > 0 {
			named = append(named, key)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, app.BrokerUsersTimeout)
	defer cancel()
	with := func(u *credstore.User) []report.Effect {
		return app.AskForEffects(ctx, h, report.Draft{Users: map[string]report.DraftUser{next.Username: app.DraftOf(u)}})
	}
	if before, after := with(old), with(next); len(before) == 1 && len(after) == 1 {
		effect := after[0].Since(before[0])
		app.PrintChanges(a.Err, app.EffectLines(effect, named, app.SourceBase, nil), false)
		for _, note := range app.EffectNotes(effect, named, app.SourceBase) {
			a.Note("%s", note)
		}
	}

	isObserved := next.Rates != nil && next.Rates.Observe
	if isObserved && changesRate && change.Observe == nil {
		a.Note("note: the produce and fetch quotas of %s are only observed (to enforce them, add --mode enforce)", next.Username)
	}
	if change.Observe != nil && !isObserved && next.Rates != nil && next.Rates.Burst > time.Second {
		a.Note("note: %s may first use up a burst of %s of its rate, so throttling can begin later", next.Username, duration.Format(next.Rates.Burst))
	}
}
