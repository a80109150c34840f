// Package top implements kaasd quota top. It polls the broker's HTTP endpoint and
// shows quota usage, either once or continuously on a terminal.
package top

import (
	"context"
	"errors"
	"net/url"
	"strconv"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/ctxtime"
)

// SortOrders lists the values of Options.Sort, in the order that the s key cycles
// through them.
var SortOrders = []string{"use", "rate", "throttle", "user"}

// Options select the rows and the polling interval.
type Options struct {
	Interval time.Duration
	Sort     string
	Limit    int // maximum number of rows per table
}

// Report is the result of Once.
type Report struct {
	AsOf    time.Time `json:"as_of"`
	Clients []Row     `json:"clients"` // usage by user and client ID
	Shared  []Row     `json:"shared"`  // limits of the policy file
	Counts  Counts    `json:"counts"`
	Rows    []Row     `json:"rows"` // quotas of entities
	Version string    `json:"version"`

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
		Rows: v.visible(v.rows), Clients: v.visible(clientRows(v.last.usage.Clients)), Shared: v.visible(sharedRows(v.last.policy.PolicyStatus)),
	}
}

// sample is the broker's state at one time.
type sample struct {
	status admin.Status
	quotas admin.Quotas
	usage  admin.Usage
	policy admin.Policy
}

// query makes the broker sort, filter and truncate the entities. The full list
// can be tens of megabytes.
func (v *view) query() string {
	q := url.Values{"sort": {v.Sort}, "limit": {strconv.Itoa(v.Limit)}}
	if v.filter != "" {
		q.Set("search", v.filter)
	}
	return q.Encode()
}

func fetchSample(ctx context.Context, h *client.HTTP, query string) (s sample, err error) {
	if _, err := h.GetJSON(ctx, "/v1/status", &s.status); err != nil {
		return s, err
	}
	for path, v := range map[string]any{"/v1/usage?" + query: &s.usage, "/v1/policy": &s.policy} {
		if _, err := h.GetJSON(ctx, path, v); err != nil && !errors.Is(err, client.ErrNotFound) { // older brokers lack both
			return s, err
		}
	}
	_, err = h.GetJSON(ctx, "/v1/quotas?"+query, &s.quotas)
	if exit.Code(err) == exit.Usage { // older brokers reject the parameters
		_, err = h.GetJSON(ctx, "/v1/quotas", &s.quotas)
	}
	return s, err
}
