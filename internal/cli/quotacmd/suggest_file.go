package quotacmd

import (
	"bufio"
	"maps"
	"slices"
	"strconv"
	"time"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/output"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/policy"
	"kaasd/internal/quota/report"
)

// fileSuggestion is the result of quota suggest --file.
type fileSuggestion struct {
	File  string       `json:"file"`
	Added []addedQuota `json:"added"`

	// The users that were skipped.
	HaveQuotas []string `json:"have_quotas"`
	Bound      []string `json:"bound"` // by an enforced quota from elsewhere
	NotInFile  []string `json:"not_in_file"`
	NoTraffic  []string `json:"no_traffic"`
}

type addedQuota struct {
	User    string  `json:"user"`
	Produce float64 `json:"produce,omitempty"`
	Fetch   float64 `json:"fetch,omitempty"`
	peak    peaks.Peak
}

// suggestIntoFile gives observed quotas to the entries of a credentials file that have no quota.
func suggestIntoFile(a *app.App, measured []peaks.Peak, o suggestOptions) error {
	s := fileSuggestion{File: o.file, Added: []addedQuota{}, HaveQuotas: []string{}, Bound: []string{}, NotInFile: []string{}}
	err := app.EditCredentials(o.file, false, func(d *credstore.Document) error { return s.apply(d, measured, o.headroom) })
	if err != nil {
		return err
	}
	if len(s.Added) > 0 {
		a.Out.Applied = "added quotas to " + o.file
	}
	if a.WantsJSON() {
		return a.PrintJSON(s)
	}
	err = s.printAdded(a)
	s.printNotes(a)
	return err
}

func (s *fileSuggestion) apply(d *credstore.Document, measured []peaks.Peak, headroom float64) error {
	hasQuotas := d.UsersWithQuotas()
	for _, p := range measured {
		has, inFile := hasQuotas[p.Name]
		delete(hasQuotas, p.Name)
		switch {
		case !inFile: // an entry would let a revoked certificate log in again
			s.NotInFile = append(s.NotInFile, p.Name)
		case has:
			s.HaveQuotas = append(s.HaveQuotas, p.Name)
		case p.HasOwnQuota:
			s.Bound = append(s.Bound, p.Name)
		default:
			q := addedQuota{p.Name, roundRate(p.ProduceDemand.Rate * headroom), roundRate(p.FetchDemand.Rate * headroom), p}
			rates := map[string]float64{kafka.ProducerByteRate: q.Produce, kafka.ConsumerByteRate: q.Fetch}
			if err := d.Set(p.Name, credstore.Change{Quotas: rates, Observe: new(true), Burst: new(time.Minute)}); err != nil {
				return err
			}
			s.Added = append(s.Added, q)
		}
	}
	s.NoTraffic = []string{}
	for _, user := range slices.Sorted(maps.Keys(hasQuotas)) {
		if hasQuotas[user] {
			s.HaveQuotas = append(s.HaveQuotas, user)
		} else {
			s.NoTraffic = append(s.NoTraffic, user)
		}
	}
	slices.Sort(s.HaveQuotas)
	return nil
}

func (s *fileSuggestion) printAdded(a *app.App) error {
	if len(s.Added) == 0 {
		a.PrintLine("added no quota to %s", s.File)
		return nil
	}
	a.PrintLine("added observed quotas for %s to %s", output.Count(len(s.Added), "user", "users"), s.File)
	cell := func(limit float64, demand peaks.Demand) string {
		if limit == 0 {
			return "-"
		}
		text := clientquota.Produce.Format(limit) + " (peak " + rateCell(demand.Rate)
		if demand.Enforced > 0 {
			text += "; the default of " + clientquota.Produce.Format(demand.Enforced) + " still applies"
		}
		return text + ")"
	}
	rows := [][]string{{"USER", "PRODUCE", "FETCH", "BURST", "MODE"}}
	for _, q := range s.Added {
		rows = append(rows, []string{q.User, cell(q.Produce, q.peak.ProduceDemand), cell(q.Fetch, q.peak.FetchDemand), suggestedBurst, policy.ModeObserve})
	}
	out := bufio.NewWriter(a.Out)
	output.Table(out, "", rows)
	return out.Flush()
}

func (s *fileSuggestion) printNotes(a *app.App) {
	note := func(what string, users []string) {
		if len(users) > 0 {
			a.Note("note: %s: %s", what, output.Some(report.Each(users, strconv.Quote)))
		}
	}
	var notes demandNotes
	for _, q := range s.Added {
		notes.add(q.peak)
	}
	for _, line := range notes.lines() {
		a.Note("note: %s", line)
	}
	note(skippedBound, s.Bound)
	note("skipped, with a quota already (to change one, run kaasd user set NAME produce=RATE)", s.HaveQuotas)
	note("skipped, without traffic", s.NoTraffic)
	note("skipped, without an entry in the file (without --file, they get quotas for the policy file)", s.NotInFile)
	if len(s.Added) > 0 {
		a.Note("next: kaasd quota describe --usage shows whom they would throttle, and kaasd user set NAME --mode enforce enforces one")
	}
}
