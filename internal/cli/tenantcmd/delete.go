package tenantcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/cli/tenantadmin"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
)

// tenantDelete implements tenant delete.
type tenantDelete struct {
	*app.App
	flags      app.ChangeFlags
	options    tenantadmin.Options
	deleteData bool
}

type tenantDeleteResult struct {
	Tenant    string              `json:"tenant"`
	Applied   bool                `json:"applied"`
	Delete    []tenantadmin.Item  `json:"delete"`
	Keep      []tenantadmin.Item  `json:"keep"`      // data and its DENY rules, without --delete-data
	Remaining []tenantadmin.Item  `json:"remaining"` // what could not be deleted
	Effects   []tenantplan.Effect `json:"effects"`
}

func newTenantDelete(a *app.App) *cobra.Command {
	var kafka client.Options
	d := &tenantDelete{App: a}
	c := &cobra.Command{
		Use:   "delete NAME",
		Short: "delete a tenant with its credentials, quotas and ACLs",
		Long: `Delete a tenant with its credentials, quotas and ACLs. The command lists what
belongs to the tenant and the effects of the change, and asks for confirmation.

It deletes the members' passwords, delegation tokens, quotas and ALLOW rules, and
the ALLOW rules and group configs inside the prefix. Topics, groups and
transactional IDs stay, and so do the DENY rules that protect them, unless you
pass --delete-data. DENY rules outside the prefix always stay.

Members in the credentials file, the policy file or the settings stay too. The
command names them, and exits with 1. Certificates and OAuth tokens stay valid,
but lose the tenant's rights.

The command removes nothing if a broker would refuse a part. After an
interruption, run it again.`,
		Example: `  kaasd tenant delete shop --dry-run
  kaasd tenant delete shop --delete-data`,
		Args: app.OneArg("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return withTenants(a, c.Context(), kafka, func(cluster *client.Cluster, tenants tenantadmin.Tenants) error {
				t, err := tenants.Get(args[0])
				if err != nil {
					return err
				}
				return d.run(c.Context(), cluster, t)
			})
		},
	}
	app.AddKafkaFlags(c, &kafka)
	d.flags.Bind(c)
	addRedirectFlag(c, &d.options)
	c.Flags().BoolVar(&d.deleteData, "delete-data", false, "also delete its topics with their records, its groups and its transactional IDs")
	return c
}

func (d *tenantDelete) run(ctx context.Context, cluster *client.Cluster, t *stored.Tenant) error {
	deletion, err := tenantadmin.PlanDeletion(ctx, cluster, t, d.deleteData)
	if err != nil {
		return err
	}
	notes := deletion.Plan.Notes(d.options)
	if err := deletion.Plan.Check(d.options); err != nil {
		d.NoteAll(notes)
		return err
	}
	none := []tenantadmin.Item{}
	r := tenantDeleteResult{Tenant: t.Name, Delete: none, Keep: none, Remaining: none, Effects: deletion.Plan.Effects}
	rows := [][]string{{"ACTION", "KIND", "NAME", "DETAIL"}}
	for _, item := range append(deletion.Items, tenantadmin.Item{Kind: "tenant", Name: t.Name}) {
		action, list := "delete", &r.Delete
		if deletion.Keeps(item) {
			action, list = "keep", &r.Keep
		}
		*list = append(*list, item)
		rows = append(rows, []string{action, item.Kind, item.Name, item.Detail})
	}
	question := "delete tenant " + t.Name
	if d.deleteData {
		question += " and all of its records"
	}
	r.Applied, err = d.Approve(d.flags, question, rows, notes...)
	if err != nil {
		return err
	}
	if r.Applied {
		r.Remaining, err = deletion.Run(ctx, d.options)
		if err != nil {
			return err
		}
		d.Out.Applied = "tenant " + t.Name + " was deleted"
	}
	return d.report(r)
}

const adoptAndDelete = "to delete it, create the tenant again with --adopt and use --delete-data"

func (d *tenantDelete) report(r tenantDeleteResult) error {
	var errs []error
	for _, item := range r.Remaining {
		remedy := "remove it from the brokers' credentials file, policy file or settings"
		if item.IsData {
			remedy = "a client created it during the deletion; " + adoptAndDelete
		}
		errs = append(errs, fmt.Errorf("%s remains (%s)", item, remedy))
	}
	if d.WantsJSON() {
		return errors.Join(append(errs, d.PrintJSON(r))...)
	}
	if r.Applied {
		d.PrintLine("deleted tenant %s", r.Tenant)
	}
	if r.Applied && len(r.Keep) > 0 {
		topics := slices.DeleteFunc(slices.Clone(r.Keep), func(i tenantadmin.Item) bool { return i.Kind != "topic" })
		d.Note("its data remains, including %s (%s)", output.Count(len(topics), "topic", "topics"), adoptAndDelete)
	}
	return errors.Join(errs...)
}
