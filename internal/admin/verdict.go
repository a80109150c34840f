package admin

import (
	"slices"

	"kaasd/internal/health"
)

// HealthPath asks for the verdict on the whole cluster, or on a single node.
const HealthPath = "/v1/health?brokers=all"

// Health is the response of /v1/health.
type Health struct {
	health.Verdict
	// PutsPerSecond counts the uploads to a cluster's bucket, over the last one to two minutes.
	PutsPerSecond float64   `json:"puts_per_second,omitempty"`
	Brokers       *Coverage `json:"brokers,omitempty"`
}

func (s *Server) healthView() view[Health] {
	local := func(query string, _ bool) (Health, error) {
		_, err := parseQuery(query, "brokers")
		return s.deps.Health(), err
	}
	return view[Health]{local, func(parts []Health, _ string, c *Coverage) Health {
		// A broker that has left is in the verdict, or was stopped on purpose.
		c.Missing = slices.DeleteFunc(c.Missing, func(b MissingBroker) bool { return !slices.Contains(s.peers().Others(), b.ID) })
		merged := Health{Brokers: c}
		var faults []health.Fault
		for _, part := range parts {
			faults = append(faults, part.Faults...)
			merged.PutsPerSecond += part.PutsPerSecond
		}
		merged.Verdict = health.Combine(faults)
		return merged
	}}
}
