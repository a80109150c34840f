package tenantplan

import (
	"cmp"
	"slices"

	"kaasd/internal/kafka"
)

// Plan lists the effects of a change, first those that need a flag.
type Plan struct {
	Effects []Effect `json:"effects"`
}

// heading is an Effect without its lists.
type heading struct {
	kind                                                   Kind
	tenant, hosts, login, operations, of, from, to, limits string
	declared                                               bool
}

func (e Effect) heading() heading {
	return heading{e.Kind, e.Tenant, e.Hosts, e.Login, e.Operations, e.Of, e.From, e.To, e.Limits, e.Declared}
}

// Merge adds the effects that another broker has found.
func (p *Plan) Merge(other Plan) {
	positions := map[heading][]int{}
	for i, e := range p.Effects {
		positions[e.heading()] = append(positions[e.heading()], i)
	}
	for _, e := range other.Effects {
		// Any other union would claim something for a user and a name that neither effect has.
		similar := positions[e.heading()]
		i := slices.IndexFunc(similar, func(i int) bool {
			if flag := p.Effects[i].Flag; flag != "" && e.Flag != "" && flag != e.Flag {
				return false // one flag would be lost
			}
			return p.Effects[i].Names.equal(e.Names) || p.Effects[i].Users.equal(e.Users)
		})
		if i < 0 {
			positions[e.heading()] = append(similar, len(p.Effects))
			p.Effects = append(p.Effects, e)
			continue
		}
		sum := &p.Effects[similar[i]]
		sum.Users = sum.Users.union(e.Users)
		sum.Connected = sum.Connected.union(e.Connected)
		sum.Names = sum.Names.union(e.Names)
		sum.Flag = cmp.Or(sum.Flag, e.Flag)
	}
	p.sort()
}

// sort puts FlagRedirect first, and then FlagDeleteData, FlagAdopt and the notes.
func (p *Plan) sort() {
	slices.SortStableFunc(p.Effects, func(a, b Effect) int {
		return cmp.Or(cmp.Compare(b.Flag, a.Flag), slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind),
			cmp.Compare(a.Tenant, b.Tenant))
	})
}

// Summary returns at most n effects, followed by an Incomplete one if there are more. That is repeated
// for each flag of the effects that are left out, so the summary needs the same flags.
func (p Plan) Summary(n int) Plan {
	if len(p.Effects) <= n {
		return p
	}
	summary := append(slices.Clone(p.Effects[:n]), Effect{Kind: Incomplete, Flag: p.Effects[n].Flag})
	for _, e := range p.Effects[n:] {
		if e.Flag != "" && e.Flag != summary[len(summary)-1].Flag {
			summary = append(summary, Effect{Kind: Incomplete, Flag: e.Flag})
		}
	}
	return Plan{summary}
}

// Encode returns p as JSON that fits into a Kafka string. It shortens the lists, and then omits effects.
func (p Plan) Encode() string {
	const maxEffects, maxNames = 256, 1024
	return kafka.FitJSON(maxEffects*maxNames, func(n int) Plan {
		names := max(1, n/maxEffects)
		short := Plan{Effects: []Effect{}}
		for _, e := range p.Summary(min(n, maxEffects)).Effects {
			e.Users = e.Users.shortened(names)
			e.Connected = e.Connected.shortened(names)
			e.Names = e.Names.shortened(names)
			short.Effects = append(short.Effects, e)
		}
		return short
	})
}

// Encode returns as much of l as fits into a Kafka string, as JSON.
func (l List) Encode() string { return kafka.FitJSON(2048, l.shortened) }

func (l List) shortened(n int) List {
	return l.first(n).Visible(func(name string) (string, bool) { return shorten(name), true })
}
