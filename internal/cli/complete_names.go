package cli

import (
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/profile"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/credstore"
	"kaasd/internal/kafka"
)

// listNames connects as c would with the flags that are typed so far.
func (a *app) listNames(ctx context.Context, c *cobra.Command, list func(*client.Cluster) ([]string, error)) ([]string, error) {
	if err := a.applyProfile(c); err != nil {
		return nil, err
	}
	cluster, err := a.connect(ctx, client.Options{
		Bootstrap:        client.Input{Value: flagValue(c, "bootstrap-server")},
		CommandConfig:    client.Input{Value: flagValue(c, "command-config")},
		SASLUser:         flagValue(c, "sasl-user"),
		SASLPasswordFile: flagValue(c, "sasl-password-file"),
		CAFile:           flagValue(c, "tls-ca"),
	})
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	return list(cluster)
}

func namesOf[T any](items []T, name func(T) string) (names []string) {
	for _, item := range items {
		names = append(names, name(item))
	}
	return names
}

func (a *app) topicNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	return a.listNames(ctx, c, func(cluster *client.Cluster) ([]string, error) {
		topics, err := cluster.Topics(ctx)
		return namesOf(topics, func(t client.Topic) string { return t.Name }), err
	})
}

func (a *app) groupNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	return a.listNames(ctx, c, func(cluster *client.Cluster) ([]string, error) {
		groups, err := cluster.Groups(ctx)
		return namesOf(groups, func(g client.Group) string { return g.Name }), err
	})
}

func (a *app) tenantNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	return a.listNames(ctx, c, func(cluster *client.Cluster) ([]string, error) {
		tenants, err := tenantadmin.Load(ctx, cluster)
		return slices.Collect(maps.Keys(tenants)), err
	})
}

// userNames returns the users with a SCRAM credential or, because others cannot be listed, a quota.
func (a *app) userNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	if c.Flag("bootstrap-server") == nil {
		return a.userNamesFromHTTP(ctx, c)
	}
	return a.listNames(ctx, c, func(cluster *client.Cluster) ([]string, error) {
		users, _ := cluster.ScramUsers(ctx) // the caller may be allowed only one of the two
		names := slices.Collect(maps.Keys(users))
		quotas, err := cluster.DescribeQuotas(ctx, nil)
		for _, q := range quotas {
			for _, component := range q.Entity {
				if component.Type == kafka.EntityUser && component.Name != nil {
					names = append(names, *component.Name)
				}
			}
		}
		return names, err
	})
}

func (a *app) userNamesFromHTTP(ctx context.Context, c *cobra.Command) ([]string, error) {
	if err := a.applyProfile(c); err != nil {
		return nil, err
	}
	h, err := a.httpClient(client.HTTPOptions{
		URL: flagValue(c, "http"), CAFile: flagValue(c, "http-ca"),
		User: flagValue(c, "http-user"), PasswordFile: flagValue(c, "http-password-file"),
	})
	if err != nil {
		return nil, err
	}
	var resp admin.Users
	_, err = h.GetJSON(ctx, "/v1/users", &resp)
	return namesOf(resp.Users, func(u admin.User) string { return u.Name }), err
}

func (a *app) principalNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	users, err := a.userNames(ctx, c)
	return namesOf(users, func(name string) string { return kafka.User(name).String() }), err
}

// editableUserNames returns the users of the file or the broker that a user command would change.
func (a *app) editableUserNames(ctx context.Context, c *cobra.Command) ([]string, error) {
	if selectsKafkaAPI(c) {
		return a.listNames(ctx, c, func(cluster *client.Cluster) ([]string, error) {
			users, err := cluster.ScramUsers(ctx)
			return slices.Collect(maps.Keys(users)), err
		})
	}
	_, data, err := a.readCredentials(flagValue(c, "file"), "--file")
	if err != nil {
		return nil, err
	}
	snapshot, _, err := credstore.Parse(data)
	if err != nil {
		return nil, err
	}
	return namesOf(snapshot.Sorted(), func(u *credstore.User) string { return u.Username }), nil
}

func (a *app) profileNames(_ context.Context, c *cobra.Command) ([]string, error) {
	names, err := a.profiles().Names()
	if family(c) != "profile" || c.Name() == "use" {
		names = append(names, profile.None)
	}
	return names, err
}
