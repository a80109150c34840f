package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/report"
)

// peerTimeout keeps one unreachable broker from delaying the view of the others.
const peerTimeout = 2 * time.Second

// Peers reaches the other brokers of a cluster.
type Peers interface {
	// Others returns the registered brokers except this one.
	Others() []kafka.BrokerID
	// Call returns the result of ServePeer on a broker.
	Call(ctx context.Context, broker kafka.BrokerID, path, query string) ([]byte, error)
	// LackingCredentials returns the live brokers that do not confirm this one's credentials file.
	LackingCredentials(ctx context.Context) []kafka.BrokerID
}

// Coverage names the brokers in a response to brokers=all. It is nil on a single node.
type Coverage struct {
	Included []kafka.BrokerID `json:"included"`
	Missing  []MissingBroker  `json:"missing"`
	Problem  string           `json:"problem,omitempty"` // anything else that the response lacks
}

// Warnings describes the missing brokers. c may be nil.
func (c *Coverage) Warnings() (warnings []string) {
	if c == nil {
		return nil
	}
	for _, b := range c.Missing {
		warnings = append(warnings, fmt.Sprintf("broker %d is missing: %s", b.ID, b.Reason))
	}
	if c.Problem != "" {
		warnings = append(warnings, c.Problem)
	}
	return warnings
}

// MissingBroker is a broker whose data a response lacks.
type MissingBroker struct {
	ID     kafka.BrokerID `json:"id"`
	Reason string         `json:"reason"`
}

// view is a JSON route that can combine all brokers.
type view[T any] struct {
	// local returns this broker's data; with forMerge, as merge needs it.
	local func(query string, forMerge bool) (T, error)
	// merge gets this broker's data first, and a query that local has accepted.
	merge func(parts []T, query string, c *Coverage) T
}

// listing returns the view of a list that a filter with the given parameters selects from.
func listing[T any](local func(report.StatusFilter) T, merge func([]T, report.StatusFilter, *Coverage) T, parameters ...string) view[T] {
	parameters = append(parameters, "brokers")
	return view[T]{
		local: func(query string, forMerge bool) (result T, err error) {
			f, _, err := parseFilterWith(query, parameters...)
			if err != nil {
				return result, err
			}
			f.Limit = cmp.Or(f.Limit, defaultListingLimit)
			if forMerge {
				f.Limit = max(f.Limit, report.MergedRows)
			}
			return local(f), nil
		},
		merge: func(parts []T, query string, c *Coverage) T {
			f, _, _ := parseFilterWith(query, parameters...)
			f.Limit = cmp.Or(f.Limit, defaultListingLimit)
			return merge(parts, f, c)
		},
	}
}

// route returns the route of v, and makes v available to other brokers.
func (v view[T]) route(s *Server, path, description string) route {
	b := newBuilder()
	s.peerViews[path] = peerView{b, func(query string) (any, error) { return v.local(query, true) }}
	return route{path, false, description, s.listings.handler(b, func(r *http.Request) reply { return v.reply(s, path, r) })}
}

func (v view[T]) reply(s *Server, path string, r *http.Request) reply {
	query := r.URL.RawQuery
	q, _ := url.ParseQuery(query) // local reports a malformed query
	all, err := wantsAllBrokers(q)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	peers := s.peers()
	all = all && peers != nil
	own, err := v.local(query, all)
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	if !all {
		return jsonReply(own)
	}
	return reply{
		bytes: func(most int64) int64 {
			copies := int64(len(peers.Others())) + 2 // each broker's part, and the result
			return copies * jsonReply(own).bytes(most)
		},
		// The calls come after the route's builder is free. Otherwise two brokers would wait for each other's.
		write: func(w http.ResponseWriter) { writeJSON(w, v.withPeers(r.Context(), s, own, path, query)) },
	}
}

// withPeers combines own with the parts of the other brokers.
func (v view[T]) withPeers(ctx context.Context, s *Server, own T, path, query string) T {
	peers := s.peers()
	others := peers.Others()
	parts, c := callPeers(ctx, s.deps.NodeID, others, func(ctx context.Context, id kafka.BrokerID) (part T, err error) {
		body, err := peers.Call(ctx, id, path, query)
		if err == nil {
			err = json.Unmarshal(body, &part)
		}
		return part, err
	})
	c.Missing = append(s.roster.departed(others, time.Now()), c.Missing...)
	return v.merge(append([]T{own}, parts...), query, c)
}

// callPeers calls the other brokers at the same time, and returns the parts of those that respond.
func callPeers[T any](
	ctx context.Context, self kafka.BrokerID, others []kafka.BrokerID, call func(context.Context, kafka.BrokerID) (T, error),
) (parts []T, c *Coverage) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	results, errs := make([]T, len(others)), make([]error, len(others))
	var calls sync.WaitGroup
	for i, id := range others {
		calls.Go(func() { results[i], errs[i] = call(ctx, id) })
	}
	calls.Wait()

	c = &Coverage{Included: []kafka.BrokerID{self}, Missing: []MissingBroker{}}
	for i, id := range others {
		if errs[i] != nil {
			c.Missing = append(c.Missing, MissingBroker{id, errs[i].Error()})
			continue
		}
		parts = append(parts, results[i])
		c.Included = append(c.Included, id)
	}
	slices.Sort(c.Included)
	return parts, c
}

// peers returns nil on a single node.
func (s *Server) peers() Peers {
	if s.deps.Peers == nil {
		return nil
	}
	return s.deps.Peers()
}

// peerView is what other brokers can call of a view.
type peerView struct {
	builder builder
	local   func(query string) (any, error)
}

// ServePeer returns this broker's part of a view that another broker combines. That broker's gate
// bounds its calls.
func (s *Server) ServePeer(ctx context.Context, path, query string) ([]byte, error) {
	v, ok := s.peerViews[path]
	if !ok {
		return nil, kafka.Errorf(kafka.InvalidRequest, "this release has no route %s", path)
	}
	var part any
	var invalid error
	if err := v.builder.run(ctx, func() { part, invalid = v.local(query) }); err != nil {
		return nil, err
	}
	if invalid != nil {
		return nil, kafka.Errorf(kafka.InvalidRequest, "%v", invalid)
	}
	if encoded, isEncoded := part.([]byte); isEncoded {
		return encoded, nil
	}
	var body bytes.Buffer
	err := encodeJSON(&body, part, 0)
	return body.Bytes(), err
}

// roster remembers brokers for historyLength, because one that fails loses its registration.
type roster struct {
	mu       sync.Mutex
	lastSeen map[kafka.BrokerID]time.Time
}

// departed records the registered brokers, and returns those that recently were.
func (r *roster) departed(registered []kafka.BrokerID, now time.Time) []MissingBroker {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.lastSeen, func(_ kafka.BrokerID, seen time.Time) bool { return now.Sub(seen) > historyLength })
	for _, id := range registered {
		r.lastSeen[id] = now
	}
	missing := []MissingBroker{}
	for _, id := range slices.Sorted(maps.Keys(r.lastSeen)) {
		if !slices.Contains(registered, id) {
			missing = append(missing, MissingBroker{id, "it has left the cluster; last seen at " + r.lastSeen[id].UTC().Format(time.RFC3339)})
		}
	}
	return missing
}
