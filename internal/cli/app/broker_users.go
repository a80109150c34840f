package app

import (
	"context"
	"net/url"
	"slices"
	"time"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
)

// CredentialSource describes a source of admin.User other than the file.
type CredentialSource struct{ Name, Where, Remedy string }

// These are the sources besides the credentials file.
var (
	FromAPI      = CredentialSource{"api", "set through the Kafka API", "manage those with kaasd user and --bootstrap-server"}
	FromConfig   = CredentialSource{"config", "in the broker's configuration", "change its JAAS users or KAFKA_CLIENT_USERS, and restart it"}
	OtherSources = []CredentialSource{FromAPI, FromConfig}
)

// BrokerUsersTimeout is short, because the file's broker need not be running.
const BrokerUsersTimeout = 3 * time.Second

// AskForUsers returns the users that a broker knows, or only the named one.
func AskForUsers(ctx context.Context, h *client.HTTP, name string) ([]admin.User, error) {
	query := url.Values{}
	if name != "" {
		query.Set("user", name)
	}
	ctx, cancel := context.WithTimeout(ctx, BrokerUsersTimeout)
	defer cancel()
	var resp admin.Users
	_, err := h.GetJSON(ctx, "/v1/users?"+query.Encode(), &resp)
	return resp.Users, err
}

// NamesWithSource returns the names of the users who have a credential from that source.
func NamesWithSource(users []admin.User, source string) (names []string) {
	for _, u := range users {
		if slices.Contains(u.Sources, source) {
			names = append(names, u.Name)
		}
	}
	return names
}
