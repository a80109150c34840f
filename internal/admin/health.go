package admin

import (
	"fmt"
	"net/http"
	"strings"
)

// Check is one readiness check.
type Check struct {
	Name     string // for example "storage"
	OK       bool
	Advisory bool   // a failure is shown but does not affect readiness
	State    string // shown for a failed advisory check; default "stale"
	Detail   string // optional, for example "41 of 60 partitions"
}

func (s *Server) livez(w http.ResponseWriter, _ *http.Request) {
	if err := s.deps.Alive(); err != nil {
		writeText(w, http.StatusInternalServerError, "a restart is needed: "+err.Error()+"\n")
		return
	}
	writeText(w, http.StatusOK, "ok\n")
}

func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	checks := s.deps.Checks()
	code, line := readiness(checks)
	if r.URL.Query().Has("verbose") {
		line += verbose(checks)
	}
	writeText(w, code, line)
}

// readiness returns the status code and a line that names the failed checks.
func readiness(checks []Check) (code int, line string) {
	var failed []string
	for _, c := range checks {
		if !c.OK && !c.Advisory {
			failed = append(failed, strings.TrimSpace(c.Name+" "+c.Detail))
		}
	}
	if failed == nil {
		return http.StatusOK, "ready\n"
	}
	return http.StatusServiceUnavailable, "not ready: " + strings.Join(failed, ", ") + "\n"
}

func verbose(checks []Check) string {
	var b strings.Builder
	for _, c := range checks {
		mark := "ok"
		switch {
		case !c.OK && c.Advisory:
			if mark = "stale"; c.State != "" {
				mark = c.State
			}
		case !c.OK:
			mark = "no"
		}
		b.WriteString(strings.TrimRight(fmt.Sprintf("%-12s %-5s %s", c.Name, mark, c.Detail), " ") + "\n")
	}
	return b.String()
}
