package cli

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/top"
)

// minInterval is the shortest time between two refreshes or progress reports.
const minInterval = 100 * time.Millisecond

type quotaTop struct {
	*app
	top.Options
	http client.HTTPOptions
	once bool
}

func newQuotaTop(a *app) *cobra.Command {
	t := &quotaTop{app: a}
	c := &cobra.Command{
		Use:   "top",
		Short: "show live quota usage and throttling",
		Long: `Show live quota usage and throttling.

  RATE        average rate over the broker's quota window
  USE         RATE as a percentage of LIMIT
  THROTTLE/S  throttle time imposed per second, since the last refresh
  REQ/S       requests per second, since the last refresh
  MUTED       connections that are currently muted by a throttle`,
		Example: "  kaasd quota top --once --sort throttle",
		Args:    noArgs,
		RunE:    t.run,
	}
	addHTTPFlags(c, &t.http)
	c.Flags().DurationVar(&t.Interval, "interval", time.Second, "refresh interval")
	c.Flags().StringVar(&t.Sort, "sort", top.SortOrders[0], "sort order: use, rate, throttle or user")
	c.Flags().IntVar(&t.Limit, "limit", 20, "maximum number of rows")
	c.Flags().BoolVar(&t.once, "once", false, "print one table and exit (implied by -o json, or without a terminal)")
	return c
}

func (t *quotaTop) run(c *cobra.Command, _ []string) error {
	switch {
	case t.Interval < minInterval:
		return exit.Usagef("--interval: %v is below the minimum of %v", t.Interval, minInterval)
	case !slices.Contains(top.SortOrders, t.Sort):
		return exit.Usagef("--sort: %q is not one of use, rate, throttle, user", t.Sort)
	case t.Limit < 1:
		return exit.Usagef("--limit: %d is below the minimum of 1", t.Limit)
	}
	h, err := t.httpClient(t.http)
	if err != nil {
		return err
	}
	if !t.once && !t.json() && isTerminal(t.in) && isTerminal(t.out.w) {
		ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return top.Run(ctx, h, t.Options, t.in.(*os.File), t.out)
	}
	switch report, err := top.Once(c.Context(), h, t.Options); {
	case err != nil:
		return err
	case t.json():
		return t.printJSON(report)
	case len(report.Rows) == 0:
		t.note("no active quotas")
	default:
		top.WriteTable(t.out, report.Rows)
	}
	return nil
}
