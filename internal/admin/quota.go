package admin

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// Quotas is the response of /v1/quotas.
type Quotas struct {
	AsOf          time.Time             `json:"as_of"`
	WindowSeconds float64               `json:"window_seconds"` // period over which rates are measured
	Entities      []report.EntityStatus `json:"entities"`
	Summary       *report.Summary       `json:"summary,omitempty"` // only with the sort parameter
	Brokers       *Coverage             `json:"brokers,omitempty"`
}

// Resolution is the response of /v1/quotas/resolve: the quotas of a user and client ID,
// of an IP address, or both.
type Resolution struct {
	User     *string             `json:"user,omitempty"`
	ClientID *string             `json:"client_id,omitempty"`
	IP       *string             `json:"ip,omitempty"`
	Quotas   []report.Resolution `json:"quotas"`
	report.SharedResolution
}

func (s *Server) quotasView() view[Quotas] {
	local := func(query string, forMerge bool) (Quotas, error) {
		f, err := parseFilter(query)
		if err != nil {
			return Quotas{}, err
		}
		if forMerge && f.Limit > 0 {
			f.Limit = max(f.Limit, report.MergedRows)
		}
		q := s.deps.Quotas(f, time.Now().UTC())
		if q.Entities == nil {
			q.Entities = []report.EntityStatus{}
		}
		return q, nil
	}
	return view[Quotas]{local, func(parts []Quotas, query string, c *Coverage) Quotas {
		f, _ := parseFilter(query)
		merged := parts[0]
		merged.Brokers = c
		merged.Entities = report.MergeEntities(report.Each(parts, func(q Quotas) []report.EntityStatus { return q.Entities }), f, s.deps.ClusterWideQuotas)
		for _, part := range parts[1:] {
			if sum := merged.Summary; sum != nil && part.Summary != nil { // most entities are on every broker
				sum.Entities = max(sum.Entities, part.Summary.Entities)
				sum.ThrottledEntities = max(sum.ThrottledEntities, part.Summary.ThrottledEntities)
				sum.MutedConnections += part.Summary.MutedConnections
			}
		}
		return merged
	}}
}

func parseFilter(query string) (report.StatusFilter, error) {
	f, q, err := parseFilterWith(query, "user", "client_id", "ip", "throttled", "limit", "sort", "search", "brokers")
	if err == nil && q.Has("search") && !q.Has("sort") {
		err = errors.New("the search parameter requires sort")
	}
	return f, err
}

// parseFilterWith parses a filter that may use only the known parameters.
func parseFilterWith(query string, known ...string) (report.StatusFilter, url.Values, error) {
	q, err := parseQuery(query, known...)
	if err != nil {
		return report.StatusFilter{}, nil, err
	}
	f := report.StatusFilter{User: param(q, "user"), ClientID: param(q, "client_id"), IP: param(q, "ip")}
	if v := param(q, "throttled"); v != nil {
		b, err := strconv.ParseBool(*v)
		if err != nil {
			return f, q, fmt.Errorf("throttled=%q must be true or false", *v)
		}
		f.Throttled = b
	}
	if v := param(q, "limit"); v != nil {
		n, err := strconv.Atoi(*v)
		if err != nil || n < 1 {
			return f, q, fmt.Errorf("limit=%q must be a positive integer", *v)
		}
		f.Limit = n
	}
	if v := param(q, "owner"); v != nil {
		f.Owner, err = parseOwner(*v)
		if err != nil {
			return f, q, err
		}
	}
	f.Sort, f.Search = report.Order(q.Get("sort")), q.Get("search")
	if q.Has("sort") && !slices.Contains([]report.Order{report.ByUse, report.ByRate, report.ByThrottle, report.ByUser}, f.Sort) {
		return f, q, fmt.Errorf("sort=%q must be use, rate, throttle or user", f.Sort)
	}
	return f, q, nil
}

// parseQuery rejects unknown, repeated and malformed parameters. Ignoring a filter would
// return everything and look like a valid result.
func parseQuery(query string, known ...string) (url.Values, error) {
	q, err := url.ParseQuery(query)
	if err != nil {
		return nil, fmt.Errorf("invalid query string: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(q)) {
		switch {
		case !slices.Contains(known, name):
			return nil, fmt.Errorf("unknown parameter %q (known: %s)", name, cmp.Or(strings.Join(known, ", "), "none"))
		case len(q[name]) > 1:
			return nil, fmt.Errorf("duplicate parameter %s", name)
		}
	}
	return q, nil
}

func param(q url.Values, name string) *string {
	if !q.Has(name) {
		return nil
	}
	v := q.Get(name)
	return &v
}

func (s *Server) resolve(w http.ResponseWriter, r *http.Request) {
	resolution, err := s.resolution(r.URL.RawQuery)
	if err != nil {
		writeText(w, http.StatusBadRequest, err.Error()+"\n")
		return
	}
	writeJSON(w, resolution)
}

// resolution resolves the quotas named in query. The user defaults to ANONYMOUS if only
// a client ID is given, and the client ID defaults to empty.
func (s *Server) resolution(query string) (Resolution, error) {
	q, err := parseQuery(query, "user", "client_id", "ip")
	if err != nil {
		return Resolution{}, err
	}
	r := Resolution{User: param(q, "user"), ClientID: param(q, "client_id"), IP: param(q, "ip"), Quotas: []report.Resolution{}}
	if r.User == nil && r.ClientID == nil && r.IP == nil {
		return r, errors.New("at least one of user, client_id and ip is required")
	}
	if r.ClientID != nil && r.User == nil {
		anonymous := kafka.Anonymous.Name
		r.User = &anonymous
	}
	if r.User != nil {
		r.Quotas = append(r.Quotas, s.deps.Resolve(*r.User, q.Get("client_id"))...)
		r.SharedResolution = s.deps.ResolveShared(*r.User, q.Get("client_id"))
	}
	if r.IP == nil {
		return r, nil
	}
	address, err := s.deps.ResolveAddress(*r.IP)
	if err != nil {
		return r, errors.New(kafka.MessageOf(err))
	}
	r.Quotas = append(r.Quotas, address...)
	return r, nil
}
