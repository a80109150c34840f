package cli

import (
	"context"
	"errors"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/profile"
)

// userTarget selects what a user command manages: a credentials file, or SCRAM users
// through the Kafka API.
type userTarget struct {
	file  string
	http  client.HTTPOptions // of the broker that reads the file
	kafka client.Options
}

func (t *userTarget) bind(c *cobra.Command) {
	addCredentialsFlag(c, &t.file)
	addHTTPFlags(c, &t.http)
	addKafkaFlags(c, &t.kafka)
	c.Flag("http").Usage = "URL of a broker to ask for credentials outside the file (default from the local configuration, if it names the file)"
	c.Flag("bootstrap-server").Usage = "manage SCRAM users through the Kafka API of these brokers, as comma-separated host:port"
	c.Flag("command-config").Usage = "manage SCRAM users through the Kafka API, with this Kafka client properties file"
}

// usesAPI reports whether a flag selects the Kafka API, and rejects the flags of the other
// mode. Neither KAASD_BOOTSTRAP_SERVER nor a selected profile does, because scripts that
// run with them edit files.
func (t *userTarget) usesAPI(c *cobra.Command) (bool, error) {
	if err := rejectEmpty(c, "bootstrap-server", "command-config"); err != nil {
		return false, err
	}
	if !selectsKafkaAPI(c) {
		if flag := firstChanged(c, "sasl-user", "sasl-password-file", "tls-ca"); flag != "" {
			return false, exit.Usagef("--%s needs --bootstrap-server, --command-config or --profile", flag)
		}
		return false, nil
	}
	fileFlags := []string{"file", "tls-cn", "service-account", "http", "http-ca", "http-user", "http-password-file"}
	if flag := firstChanged(c, fileFlags...); flag != "" {
		return false, exit.Usagef("--%s applies to a credentials file, but --bootstrap-server, --command-config and --profile select the Kafka API", flag)
	}
	for _, k := range baseQuotaKeys {
		if c.Flags().Changed(k.Short) {
			return false, exit.Usagef("a user of the Kafka API has no base quotas (use kaasd quota set --user NAME %s=VALUE)", k.Short)
		}
	}
	return true, nil
}

func selectsKafkaAPI(c *cobra.Command) bool {
	hasProfile := c.Flag("profile").Changed && flagValue(c, "profile") != profile.None
	return hasProfile || firstChanged(c, "bootstrap-server", "command-config") != ""
}

func firstChanged(c *cobra.Command, flags ...string) string {
	if i := slices.IndexFunc(flags, c.Flags().Changed); i >= 0 {
		return flags[i]
	}
	return ""
}

func rejectEmpty(c *cobra.Command, flags ...string) error {
	for _, flag := range flags {
		if c.Flag(flag).Changed && c.Flag(flag).Value.String() == "" {
			return exit.Usagef("--%s must not be empty", flag)
		}
	}
	return nil
}

// credentialSource describes a source of admin.User other than the file.
type credentialSource struct{ name, where, remedy string }

var (
	fromAPI      = credentialSource{"api", "set through the Kafka API", "manage those with kaasd user and --bootstrap-server"}
	fromConfig   = credentialSource{"config", "in the broker's configuration", "change its JAAS users or KAFKA_CLIENT_USERS, and restart it"}
	otherSources = []credentialSource{fromAPI, fromConfig}
)

// brokerUsersTimeout is short, because the file's broker need not be running.
const brokerUsersTimeout = 3 * time.Second

// brokerOfFile returns the endpoint of the broker that reads a credentials file.
func (a *app) brokerOfFile(t *userTarget, path string) (*client.HTTP, error) {
	if t.http.URL == "" && !a.isLocalCredentialsFile(path) {
		return nil, errors.New("to check, pass the broker's URL with --http")
	}
	return a.httpClient(t.http)
}

// brokerUsers asks the broker of a credentials file for one user, or for all if name is
// empty. If no broker tells, the result is a hint.
func (a *app) brokerUsers(ctx context.Context, t *userTarget, path, name string) (users []admin.User, unchecked string) {
	h, err := a.brokerOfFile(t, path)
	if err != nil {
		return nil, err.Error()
	}
	if users, err = askForUsers(ctx, h, name); err != nil {
		return nil, err.Error()
	}
	return users, ""
}

func askForUsers(ctx context.Context, h *client.HTTP, name string) ([]admin.User, error) {
	query := url.Values{}
	if name != "" {
		query.Set("user", name)
	}
	ctx, cancel := context.WithTimeout(ctx, brokerUsersTimeout)
	defer cancel()
	var resp admin.Users
	_, err := h.GetJSON(ctx, "/v1/users?"+query.Encode(), &resp)
	return resp.Users, err
}

func (a *app) isLocalCredentialsFile(path string) bool {
	cfg, err := a.localConfig()
	if err != nil {
		return false
	}
	local, localErr := os.Stat(cfg.CredentialsFile)
	given, givenErr := os.Stat(path)
	return localErr == nil && givenErr == nil && os.SameFile(local, given)
}

// noteOtherCredentials warns if an edit of the file leaves the user a password in the broker's
// configuration, and returns that source. A new user rarely has one, so it is not worth a hint.
func (a *app) noteOtherCredentials(ctx context.Context, t *userTarget, path, name, action string) (sources []string) {
	users, unchecked := a.brokerUsers(ctx, t, path, name)
	if unchecked != "" && action != "added" {
		a.note("note: if %s also has a password in the broker's configuration, or one from the Kafka API of a stopped broker, "+
			"that stays valid: %s", name, unchecked)
	}
	if a.noteSource(users, name, fromConfig) {
		sources = append(sources, fromConfig.name)
	}
	return sources
}

// noteCredentialsOfUnknownUser keeps "there is no user in the file" from reading as "cannot log in".
func (a *app) noteCredentialsOfUnknownUser(ctx context.Context, t *userTarget, path, name string) {
	if name == "" { // which would ask for all users
		return
	}
	users, unchecked := a.brokerUsers(ctx, t, path, name)
	if unchecked != "" {
		a.note("note: if %s has a password from the Kafka API or the broker's configuration, that stays valid: %s", name, unchecked)
	}
	for _, source := range otherSources {
		a.noteSource(users, name, source)
	}
}

// noteSource reports whether a user has a credential in a source, and warns if so.
func (a *app) noteSource(users []admin.User, name string, source credentialSource) bool {
	found := len(namesWithSource(users, source.name)) > 0
	if found {
		a.note("warning: %s has another credential, %s: the user can still log in with it (%s)", name, source.where, source.remedy)
	}
	return found
}

// noteOtherUsers names the users with credentials outside the file, and returns them by source.
func (a *app) noteOtherUsers(ctx context.Context, t *userTarget, path string) map[string][]string {
	const maxNames = 10
	users, unchecked := a.brokerUsers(ctx, t, path, "")
	if unchecked != "" {
		a.note("note: credentials from the Kafka API or the broker's configuration are not listed: %s", unchecked)
	}
	bySource := map[string][]string{}
	for _, source := range otherSources {
		names := namesWithSource(users, source.name)
		if len(names) == 0 {
			continue
		}
		bySource[source.name] = names
		list := strings.Join(names[:min(len(names), maxNames)], ", ")
		if len(names) > maxNames {
			list += " and more, which -o json lists"
		}
		a.note("note: these users have a credential %s: %s (%s)", source.where, list, source.remedy)
	}
	return bySource
}

func namesWithSource(users []admin.User, source string) (names []string) {
	for _, u := range users {
		if slices.Contains(u.Sources, source) {
			names = append(names, u.Name)
		}
	}
	return names
}

// userTargetHelp says where the user commands take effect.
const userTargetHelp = `

Users are in the credentials file by default. With a --bootstrap-server,
--command-config or --profile flag, they are instead the SCRAM users of any
Kafka cluster, whose quotas need kaasd quota set. Neither KAASD_BOOTSTRAP_SERVER
nor a selected profile has that effect.

A user has one password. The Kafka API refuses a user of the file, and a new,
changed or removed login in the file deletes the password from the API.`
