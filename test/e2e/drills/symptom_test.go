//go:build e2e && linux

package drills

import (
	"fmt"
	"slices"
	"strings"
)

// symptom is something that a series shows for as long as an incident lasts.
type symptom struct {
	selector string // a metric and some of its label pairs, separated by spaces
	shows    func(value, rate float64) bool
	remains  func(value, rate float64) bool // after the remedy, which has then not had its effect yet
}

type symptoms []symptom

func above(limit float64, selector string) symptoms {
	shows := func(value, _ float64) bool { return value > limit }
	return symptoms{{selector, shows, shows}}
}

func below(limit float64, selector string) symptoms {
	shows := func(value, _ float64) bool { return value < limit }
	return symptoms{{selector, shows, shows}}
}

func isZero(selector string) symptoms { return below(1, selector) }

// rises is a counter that grows by more than limit each second, and that stops after the remedy.
func rises(limit float64, selector string) symptoms {
	return symptoms{{selector, func(_, rate float64) bool { return rate > limit }, func(_, rate float64) bool { return rate > 0 }}}
}

// reaches is a counter that has counted n events, and rises no further.
func reaches(n float64, selector string) symptoms {
	shows := func(value, rate float64) bool { return value >= n && rate == 0 }
	return symptoms{{selector, shows, shows}}
}

// flows is rises for a counter that also grows without the incident.
func flows(limit float64, selector string) symptoms {
	return symptoms{{selector, func(_, rate float64) bool { return rate > limit }, func(_, _ float64) bool { return false }}}
}

// followsClock is a timestamp that both scrapes have, and that has moved between them. A recording would hold
// one that only the second scrape has at its first value.
func followsClock(selector string) symptoms {
	shows := func(_, rate float64) bool { return rate > 0 && rate < 10 }
	return symptoms{{selector, shows, func(_, rate float64) bool { return rate > 0 }}}
}

func (s symptoms) and(others ...symptoms) symptoms { return slices.Concat(s, slices.Concat(others...)) }

func selects(selector, series string) bool {
	parts := strings.Fields(selector)
	lacks := func(pair string) bool { return !strings.Contains(series, pair) }
	return nameOf(series) == parts[0] && !slices.ContainsFunc(parts[1:], lacks)
}

// has reports whether any of a selector's series passes a test.
func (p phase) has(selector string, test func(value, rate float64) bool) bool {
	for i, second := range p.second {
		first := p.first[i]
		for series, value := range second.values {
			if selects(selector, series) && test(value, (value-first.values[series])/second.at.Sub(first.at).Seconds()) {
				return true
			}
		}
	}
	return false
}

func (s symptoms) present(p phase) error {
	for _, each := range s {
		if !p.has(each.selector, each.shows) {
			return fmt.Errorf("%s does not show the incident", each.selector)
		}
	}
	return nil
}

func (s symptoms) absent(p phase) error {
	for _, each := range s {
		if p.has(each.selector, each.remains) {
			return fmt.Errorf("%s shows the incident", each.selector)
		}
	}
	return nil
}

// unsettled is a cluster that is still recovering, or that a busy machine has stalled. A recording would
// stretch that moment into an incident.
var unsettled = above(0, "kaasd_cluster_leaderless_logs").and(
	isZero("kaasd_cluster_serving"), isZero("kaasd_cluster_etcd_member_up"), above(0, "kaasd_cluster_commits_stalled"),
	rises(0, `kaasd_cluster_etcd_requests_total result="error"`), rises(0, `kaasd_cluster_store_requests_total result="error"`),
	rises(0, `kaasd_cluster_peer_requests_total result="unavailable"`), rises(0, "kaasd_cluster_metadata_errors_total"),
	rises(0, "kaasd_cluster_fencings_total"), rises(0, "kaasd_cluster_gc_errors_total"),
	symptoms{{selector: "kaasd_cluster_commit_duration_seconds_sum", remains: func(_, rate float64) bool { return rate > 1 }}},
)
