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
	c := &cobra.Command{
		Use:   "export",
		Short: "print all quotas as JSON for kaasd quota import",
		Args:  noArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := a.out.requireOpen("the quotas"); err != nil {
				return err
			}
			quotas, err := a.allQuotas(c.Context(), options)
			if err != nil {
				return err
			}
			return quotafile.Write(a.out, quotas)
		},
	}
	addKafkaFlags(c, &options)
	return c
}

func (a *app) allQuotas(ctx context.Context, options client.Options) ([]clientquota.Quota, error) {
	cluster, err := a.connect(ctx, options)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	return cluster.DescribeQuotas(ctx, nil)
}
