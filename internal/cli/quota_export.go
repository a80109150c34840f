package cli

import (
	"context"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/clientquota"
	"kaasd/internal/cli/quotafile"
)

func newQuotaExport(a *app) *cobra.Command {
	var options client.Options
	var endpoint client.HTTPOptions
	c := &cobra.Command{
		Use:   "export",
		Short: "print all quotas as JSON for kaasd quota import",
		Args:  noArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.out.requireOpen("the quotas"); err != nil {
				return err
			}
			quotas, err := a.allQuotas(c.Context(), options, endpoint)
			if err != nil {
				return err
			}
			return quotafile.Write(a.out, quotas)
		},
	}
	addKafkaFlags(c, &options)
	addHTTPFlags(c, &endpoint)
	return c
}

func (a *app) allQuotas(ctx context.Context, options client.Options, endpoint client.HTTPOptions) ([]clientquota.Quota, error) {
	cluster, err := a.connectQuotas(ctx, options, endpoint)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	quotas, err := cluster.DescribeQuotas(ctx, nil)
	if err == nil {
		a.noteInactive(cluster, quotas)
	}
	return quotas, err
}
