//go:build !nocluster

package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/broker"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/metadata"
	"kaasd/internal/provision"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

func importCluster(a *app.App, c *cobra.Command, dryRun bool) error {
	cfg, err := loadClusterConfig(a, c)
	if err != nil {
		return err
	}
	if dryRun {
		return rehearseImport(a, c.Context(), cfg)
	}
	dir, err := segment.OpenStopped(vfs.OS(), cfg.DataDir)
	if _, locked := errors.AsType[*vfs.LockedError](err); locked {
		return fmt.Errorf("%w (stop the broker first, or rehearse with --dry-run)", err)
	} else if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	defer dir.Close()
	o, err := connectStores(a, c.Context(), cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	o.Check = func(image *metadata.Image) error { return checkQuotas(a, cfg, image) }
	if o.Objects, err = broker.ImportedPeaks(c.Context(), cfg.Broker); err != nil {
		a.Note("warning: the cluster will measure its peaks anew: %v", err)
	}
	progress := a.NewProgress()
	o.Progress = func(state provision.Progress) { showProvisioning(progress, state) }
	result, err := provision.Import(retry.Background(c.Context()), dir, o)
	progress.Clear()
	if err != nil {
		return err
	}
	if a.WantsJSON() {
		return a.PrintJSON(result)
	}
	printProvisioned(a, "imported", result)
	a.Note("start each broker with an empty data.dir, and give the clients all brokers' addresses; %s is unchanged", cfg.DataDir)
	return nil
}

// checkQuotas refuses a default that would multiply the byte rates by the number of brokers.
func checkQuotas(a *app.App, cfg *config.Config, image *metadata.Image) error {
	rates, err := broker.ImportedRates(cfg.Broker, image, func(text string) { a.Note("warning: %s", text) })
	if err != nil {
		return app.StartError(cfg, err)
	}
	if len(rates) > 0 && cfg.SetBy("quota.scope") == "" {
		first := rates[0]
		rate := cmp.Or(first.Produce, first.Fetch)
		return exit.Usagef("quota.scope must be set, because the node has %s. For example, %s has %s/s. "+
			"With quota.scope=cluster, it keeps that rate in all. With quota.scope=broker, as in Kafka, each broker allows it, "+
			"so three allow %s/s. Give the import and all brokers the same value.",
			output.Count(len(rates), "limit on a byte rate", "limits on byte rates"), output.Printable(first.Name),
			bytesize.Approx(rate), bytesize.Approx(3*rate))
	}
	var bursts []string
	for _, r := range rates {
		if r.Burst > 0 {
			bursts = append(bursts, fmt.Sprintf("%s (%s)", output.Printable(r.Name), duration.Format(r.Burst)))
		}
	}
	if len(bursts) > 0 && cfg.Quota.Scope == config.ClusterScope {
		a.Note("warning: with quota.scope=cluster, the brokers split a burst, so multiply these by the number of brokers: %s",
			strings.Join(bursts, ", "))
	}
	return nil
}
