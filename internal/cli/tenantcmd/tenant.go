// Package tenantcmd implements "kaasd tenant", which manages stored tenants, by flags or from a tenant file.
package tenantcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenant/tenantfile"
)

// New returns the command "kaasd tenant".
func New(a *app.App) *cobra.Command {
	c := app.Group(a, "tenant", "give a team its users, names and limits",
		newTenantCreate(a), newTenantList(a), newTenantDescribe(a), newTenantSet(a), newTenantDelete(a),
		newTenantExport(a), newTenantApply(a), newTenantMetrics(a))
	c.Long = `Give a team its users, names and limits. The commands manage stored tenants
through the Kafka port.

create, set, delete and apply are for an operator, who needs Alter,
AlterConfigs, Describe and DescribeConfigs on the cluster. To delete a tenant,
the operator must also be allowed to delete what belongs to it. A member can run
list, describe, export and metrics, and sees only its own tenant.

list, set and describe say where a tenant differs from the broker's tenant file.

create, set, apply and delete first print the effects of their change. Three
effects stop them with exit code 1, also with --dry-run:

  redirect   a user's writes would go to another topic; needs --redirect
  takeover   the tenant gains existing users, rules or data; needs --adopt
  retention  a total could erase the tenant's topics; needs --delete-data

Only apply also checks users who are not connected. After the other commands,
such a user later writes to the other topic. Restart the clients after --redirect.

A program can ask DescribeConfigs for these read-only configs by name. Those of
a broker, as JSON:

  kaasd.tenant.NAME.status          the tenant's use of that broker
  kaasd.tenant.NAME.declared_users  its members in files and settings
  kaasd.tenant.NAME.file            the keys that differ from the tenant file
  kaasd.tenant.NAME.file_kept       the keys that stay although it omits them
  kaasd.tenants.file                the state of the tenant file
  kaasd.super.users                 the super users
  kaasd.plan                        the effects of a change; also ask for
                                    kaasd.tenant.NAME.KEY=VALUE for each key, or
                                    kaasd.plan.cleanup=access or =data to delete

Those of a topic are kaasd.owner, kaasd.importers, kaasd.protected and
kaasd.total.retention.`
	return c
}

// withTenants connects, and calls run with the tenants that the caller may describe.
func withTenants(a *app.App, ctx context.Context, o client.Options, run func(*client.Cluster, tenantadmin.Tenants) error) error {
	cluster, err := a.Connect(ctx, o)
	if err != nil {
		return err
	}
	defer cluster.Close()
	tenants, err := tenantadmin.Load(ctx, cluster)
	if err != nil {
		return err
	}
	return run(cluster, tenants)
}

func newTenantList(a *app.App) *cobra.Command {
	kafka := client.Options{ForStatus: true}
	c := &cobra.Command{
		Use:   "list",
		Short: "list the tenants and their main limits",
		Args:  app.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return withTenants(a, c.Context(), kafka, func(cluster *client.Cluster, tenants tenantadmin.Tenants) error {
				defer noteFileDifferences(a, c.Context(), cluster, slices.Collect(maps.Keys(tenants))...)
				defer warnAboutTenantFile(a, c.Context(), cluster)
				return listTenants(a, tenants)
			})
		},
	}
	app.AddKafkaFlags(c, &kafka)
	return c
}

func listTenants(a *app.App, tenants tenantadmin.Tenants) error {
	if a.WantsJSON() {
		return a.PrintJSON(tenantfile.Document(tenants.Sorted()))
	}
	if len(tenants) == 0 {
		a.Note("no tenants (create one with kaasd tenant create NAME --namespace)")
		return nil
	}
	rows := [][]string{{"TENANT", "USERS", "PREFIX", "PRODUCE", "FETCH", "MAX STORAGE", "MODE", "NAMESPACE", "TOTAL RETENTION"}}
	for _, t := range tenants.Sorted() {
		row := []string{t.Name}
		for _, key := range []string{"users", "prefix", "produce", "fetch", "max_storage"} {
			row = append(row, cmp.Or(tenantValue(key, t.Configs[key]), "-"))
		}
		namespace := "no"
		if t.Names != nil {
			namespace = "yes"
		}
		total := tenantValue(stored.KeyTotalRetention, t.Configs[stored.KeyTotalRetention])
		rows = append(rows, append(row, cmp.Or(t.Configs["mode"], "enforce"), namespace, cmp.Or(total, "-")))
	}
	output.Table(a.Out, "", rows)
	return nil
}

// tenantValue adds the unit to a size that was stored as a plain number.
func tenantValue(key, value string) string {
	n, err := strconv.ParseUint(value, 10, 53)
	switch {
	case err == nil && (key == "produce" || key == "fetch"):
		return bytesize.Format(float64(n)) + "/s"
	case err == nil && (key == "max_storage" || key == stored.KeyTotalRetention):
		return bytesize.Format(float64(n))
	}
	return value
}

func newTenantExport(a *app.App) *cobra.Command {
	kafka := client.Options{ForStatus: true}
	c := &cobra.Command{
		Use:   "export",
		Short: "print the keys of all tenants as a file for apply",
		Long: `Print the keys of all tenants as YAML for kaasd tenant apply, or as JSON with
-o json. The command omits and names the restricted users who have left or
become admins.`,
		Example: "  kaasd tenant export >tenants.yaml",
		Args:    app.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.Out.RequireOpen("the tenants"); err != nil {
				return err
			}
			return withTenants(a, c.Context(), kafka, func(p0 *client.Cluster, tenants tenantadmin.Tenants) error { return exportTenants(a, p0, tenants) })
		},
	}
	app.AddKafkaFlags(c, &kafka)
	return c
}

func exportTenants(a *app.App, _ *client.Cluster, tenants tenantadmin.Tenants) error {
	var exported []*stored.Tenant
	for _, t := range tenants.Sorted() {
		clean, stale, err := t.WithoutStaleRestrictions()
		if err != nil {
			return err
		}
		if len(stale) > 0 {
			a.Note("note: the file omits the restricted users of tenant %s who have left or become admins: %s",
				t.Name, output.Some(stale))
		}
		exported = append(exported, clean)
	}
	if a.WantsJSON() {
		return a.PrintJSON(tenantfile.Document(exported))
	}
	text, err := tenantfile.YAML(exported)
	fmt.Fprint(a.Out, text)
	return exit.Wrap(exit.Failed, err)
}
