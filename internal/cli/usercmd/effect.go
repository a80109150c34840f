package usercmd

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"kaasd/internal/admin"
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
// The broker need not have loaded either version. before is the file as it was, or nil.
func (u *userEdit) noteEffect(ctx context.Context, path, name string, before *credstore.Snapshot, change credstore.Change) {
	a, after := u.App, readSnapshot(path)
	if after == nil || after.Users[name] == nil {
		return
	}
	before = cmp.Or(before, &credstore.Snapshot{})
	old, next := before.Users[name], after.Users[name]
	named := slices.Collect(maps.Keys(change.Quotas))
	changesRate := change.Quotas[kafka.ProducerByteRate] > 0 || change.Quotas[kafka.ConsumerByteRate] > 0
	for _, key := range []string{kafka.ProducerByteRate, kafka.ConsumerByteRate} {
		if (change.Observe != nil || change.Burst != nil) && next.AllQuotas()[key] > 0 {
			named = append(named, key)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, app.BrokerUsersTimeout)
	defer cancel()
	h := u.brokerWith(ctx, path, before.SHA256, after.SHA256)
	with := func(u *credstore.User) []report.Effect {
		return app.AskForEffects(ctx, h, report.Draft{Users: map[string]report.DraftUser{next.Username: app.DraftOf(u)}})
	}
	if was, is := with(old), with(next); len(was) == 1 && len(is) == 1 {
		effect := is[0].Since(was[0])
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

// brokerWith returns the broker of a file, or nil. If no flag or setting names one, the local broker counts if it
// has loaded one of the given versions.
func (u *userEdit) brokerWith(ctx context.Context, path string, hashes ...string) *client.HTTP {
	if h, err := brokerOfFile(u.App, &u.target, path); err == nil {
		return h
	}
	h, err := u.HTTPClient(u.target.http)
	if err != nil {
		return nil
	}
	var status admin.Status
	_, err = h.GetJSON(ctx, "/v1/status", &status)
	if loaded := status.Credentials.SHA256; err != nil || loaded == "" || !slices.Contains(hashes, loaded) {
		return nil
	}
	return h
}
