// Package top implements kaasd quota top. It polls the broker's HTTP endpoint and
// shows quota usage, either once or continuously on a terminal.
package top

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
	"kaasd/internal/ctxtime"
	"kaasd/internal/health"
	"kaasd/internal/quota/report"
)

// SortOrders lists the values of Options.Sort, in the order that the s key cycles
// through them.
var SortOrders = []string{"use", "rate", "throttle", "user"}

// Options select the rows and the polling interval.
type Options struct {
	Interval   time.Duration
	Sort       string
	Limit      int    // maximum number of rows per table
	Group      string // a report.Grouping of the clients; empty for none
	AllBrokers bool   // in a cluster, combine all brokers
}

// Report is the result of Once.
type Report struct {
	AsOf    time.Time       `json:"as_of"`
	Clients []Row           `json:"clients"` // usage by user and client ID
	Shared  []Row           `json:"shared"`  // limits of the policy file
	Tenants []TenantRow     `json:"tenants"`
	Brokers *admin.Coverage `json:"brokers,omitempty"`
	Counts  Counts          `json:"counts"`
	Rows    []Row           `json:"rows"` // quotas of entities
	Version string          `json:"version"`

	Health      health.Verdict      `json:"health,omitzero"` // of the whole cluster
	Rejected    []RejectedRow       `json:"rejected,omitempty"`
	Bottlenecks []report.Bottleneck `json:"bottlenecks,omitempty"`

	Status admin.Status `json:"-"`
}

// Once reports the usage between two samples, taken one interval apart.
func Once(ctx context.Context, h *client.HTTP, o Options) (Report, error) {
	v := view{Options: o}
	for _, delay := range []time.Duration{0, o.Interval} {
		if !ctxtime.Sleep(ctx, delay) {
			return Report{}, ctx.Err()
		}
		s, err := fetchSample(ctx, h, v.query())
		if err != nil {
			return Report{}, err
		}
		v.update(s)
	}
	return v.report(), nil
}

func (v *view) report() Report {
	return Report{
		AsOf: v.last.quotas.AsOf, Counts: v.counts, Version: v.last.status.Version, Status: v.last.status,
		Tenants: tenantRows(v.last.tenants.Tenants, v.last.policy.Pools, v.Limit), Brokers: v.last.usage.Brokers,
		Rows: v.visible(v.rows), Clients: v.visible(clientRows(v.last.usage.Clients, report.Grouping(v.Group))),
		Shared:   v.visible(sharedRows(v.last.policy.PolicyStatus)),
		Rejected: rejectedRows(v.last.rejected.Clients), Bottlenecks: v.last.bottlenecks.Bottlenecks, Health: v.last.health.Verdict,
	}
}

// sample is the broker's state at one time.
type sample struct {
	status  admin.Status
	health  admin.Health
	quotas  admin.Quotas
	usage   admin.Usage
	policy  admin.Policy
	tenants admin.Tenants

	rejected    admin.Usage
	bottlenecks admin.Bottlenecks
}

// Warnings lists the stale files and the brokers that the report lacks.
func (r Report) Warnings() []string {
	return append(r.Status.StaleQuotaFiles(), r.Brokers.Warnings()...)
}

// query selects what the broker sorts, filters and truncates. The full list of entities
// can be tens of megabytes.
type query struct {
	Options
	filter string
}

func (v *view) query() query { return query{v.Options, v.filter} }

func fetchSample(ctx context.Context, h *client.HTTP, q query) (s sample, err error) {
	if _, err := h.GetJSON(ctx, "/v1/status", &s.status); err != nil {
		return s, err
	}
	// A broker that a rolling upgrade has not reached has no verdict.
	if _, err := h.GetJSON(ctx, admin.HealthPath, &s.health); err != nil && !errors.Is(err, client.ErrNotFound) {
		return s, err
	}
	listing := "limit=" + strconv.Itoa(q.Limit)
	if q.filter != "" {
		listing += "&search=" + url.QueryEscape(q.filter)
	}
	sorted, brokers, group := listing+"&sort="+q.Sort, "", ""
	if q.AllBrokers {
		brokers = "&brokers=all"
	}
	if q.Group != "" {
		group = "&group=" + q.Group
	}
	get := func(v any, path, query string) {
		if err == nil {
			_, err = h.GetJSON(ctx, strings.TrimSuffix(path+"?"+query, "?"), v)
		}
	}
	get(&s.usage, "/v1/usage", sorted+group+brokers)
	get(&s.policy, "/v1/policy", brokers)
	get(&s.tenants, "/v1/tenants", listing+brokers)
	if s.usage.Summary.RejectedClients > 0 {
		get(&s.rejected, "/v1/usage", listing+"&rejected=true&group=application"+brokers)
	}
	if s.usage.Summary.ThrottledClients > 0 {
		get(&s.bottlenecks, "/v1/bottlenecks", brokers)
	}
	get(&s.quotas, "/v1/quotas", sorted+brokers)
	return s, err
}
