//go:build !nocluster

package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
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
	dir, err := segment.OpenStopped(vfs.OS(), cfg.DataDir)
	switch _, running := errors.AsType[*vfs.LockedError](err); {
	case err == nil:
		defer dir.Close()
	case !running:
		return exit.Wrap(exit.Input, err)
	case !dryRun:
		return fmt.Errorf("%w (stop the broker first, or rehearse with --dry-run)", err)
	}
	o, err := connectStores(a, c.Context(), cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	o.Check = func(image *metadata.Image) error { return checkQuotas(a, cfg, image, dryRun) }
	if dryRun {
		return rehearseImport(a, c.Context(), cfg, o)
	}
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
	a.Note("start each broker with an empty data.dir, and give the clients all brokers' addresses; the directory %s is unchanged", cfg.DataDir)
	return nil
}

// checkQuotas refuses a default that would multiply the byte rates by the number of brokers. Other problems of the
// settings fail only a dry run, because the import may run on a machine that lacks the brokers' files.
func checkQuotas(a *app.App, cfg *config.Config, image *metadata.Image, dryRun bool) error {
	rates, err := broker.ImportedRates(cfg.Broker, image)
	if err != nil && dryRun {
		return app.StartError(cfg, err)
	} else if err != nil {
		a.Note("warning: the brokers will not start with these settings: %v", err)
	}
	if text := cfg.DefaultModelWarning(cfg.ReadUsers()); text != "" {
		a.Note("warning: %s", text)
	}
	names := slices.Sorted(maps.Keys(rates))
	if len(names) > 0 && cfg.SetBy("quota.scope") == "" {
		rate := cmp.Or(rates[names[0]].Produce, rates[names[0]].Fetch)
		return exit.Usagef("quota.scope must be set, because the node has byte rates. For example, %s has %s/s. "+
			"With quota.scope=cluster, it keeps that rate in all. With quota.scope=broker, as in Kafka, each broker allows it, "+
			"so three allow %s/s. Give the import and all brokers the same value.",
			output.Printable(names[0]), bytesize.Approx(rate), bytesize.Approx(3*rate))
	}
	var bursts []string
	for _, name := range names {
		if burst := rates[name].Burst; burst > 0 {
			bursts = append(bursts, fmt.Sprintf("%s (%s)", name, duration.Format(burst)))
		}
	}
	if len(bursts) > 0 && cfg.Quota.Scope == config.ClusterScope {
		a.Note("warning: with quota.scope=cluster, the brokers split a burst; "+
			"for a client that uses only one of them, multiply these by the number of brokers: %s", strings.Join(bursts, ", "))
	}
	return nil
}

func rehearseImport(a *app.App, ctx context.Context, cfg *config.Config, o provision.Options) error {
	result, err := provision.Rehearse(ctx, vfs.OS(), cfg.DataDir, o)
	if err != nil {
		return err
	}
	if err := noteRunningNode(a, ctx, cfg, result.ClusterID); err != nil {
		a.Note("note: cannot ask the node which applications wait for each sync (--http-listen selects its port): %v", err)
	}
	if a.WantsJSON() {
		return a.PrintJSON(result)
	}
	printProvisioned(a, "would import", result)
	return nil
}

// noteRunningNode says what the move will cost the node's present clients. The dry run succeeds without it too.
func noteRunningNode(a *app.App, ctx context.Context, cfg *config.Config, clusterID string) error {
	var endpoint client.HTTPOptions
	if err := app.UseEndpointOf(cfg, &endpoint); err != nil {
		return err
	}
	h, err := client.NewHTTP(endpoint)
	if err != nil {
		return err
	}
	var status admin.Status
	if _, err := h.GetJSON(ctx, "/v1/status", &status); err != nil {
		return err
	}
	if status.ClusterID != clusterID {
		return fmt.Errorf("the broker at %s has another data directory", h.URL)
	}
	if status.QuotaModel == config.UserModel && status.Counts.Quotas > 0 {
		a.Note("note: with quota.model=user, the node's stop drops the quotas that were set through the Kafka API " +
			"(save them with kaasd quota export, and restore them in the cluster with kaasd quota import)")
	}
	var usage admin.Usage
	if _, err := h.GetJSON(ctx, "/v1/usage?waiting=true&group=application", &usage); err != nil {
		return err
	}
	for _, c := range usage.Clients {
		if c.Waiting.IsForSync() {
			a.Note("warning: %s waits for each sync, %s of the time, so a bucket will slow it most (let it send several batches at once)",
				cmp.Or(c.Application, `""`)+" of "+c.User, app.FormatShare(c.Waiting.Share))
		}
	}
	return nil
}
