package admin

import (
	"cmp"
	"net/http"
	"slices"
)

// Users is the response of /v1/users, sorted by name.
type Users struct {
	Matched int    `json:"matched"` // before the limit
	Users   []User `json:"users"`
}

// User is a user without its secrets. AuthType, TLSCN and Quotas are those of the
// credentials file.
type User struct {
	Name     string             `json:"name"`
	Sources  []string           `json:"sources"` // file, api, config
	AuthType string             `json:"auth_type,omitempty"`
	TLSCN    string             `json:"tls_cn,omitempty"`
	Quotas   map[string]float64 `json:"quotas"`
	Mode     string             `json:"mode,omitempty"` // "observe" if the byte rates in Quotas are only observed
	CanLogin bool               `json:"can_login"`
	Reason   string             `json:"reason,omitempty"` // why the user cannot log in
}

func (s *Server) users(r *http.Request) reply {
	f, _, err := parseFilterWith(r.URL.RawQuery, "user", "limit")
	if err != nil {
		return errorReply(http.StatusBadRequest, err)
	}
	matches := []User{}
	for _, u := range s.deps.Users() {
		if f.User != nil && *f.User != u.Name {
			continue
		}
		if u.Quotas == nil {
			u.Quotas = map[string]float64{}
		}
		matches = append(matches, u)
	}
	slices.SortFunc(matches, func(a, b User) int { return cmp.Compare(a.Name, b.Name) })
	return jsonReply(Users{len(matches), first(matches, cmp.Or(f.Limit, len(matches)))})
}
