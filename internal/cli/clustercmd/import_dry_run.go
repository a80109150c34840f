//go:build !nocluster

package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"kaasd/internal/admin"
	"kaasd/internal/broker"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/metadata"
	"kaasd/internal/provision"
	"kaasd/internal/storage/vfs"
)

// nodeTimeout bounds the questions to the running node, without which the dry run succeeds too.
const nodeTimeout = 5 * time.Second

func rehearseImport(a *app.App, ctx context.Context, cfg *config.Config) error {
	settings := cfg.Broker
	settings.DataDir = config.InMemory // the brokers will have other directories
	if err := broker.CheckFiles(settings, zap.NewNop()); err != nil {
		return app.StartError(cfg, err)
	}
	o, err := connectStores(a, ctx, cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	o.Check = func(image *metadata.Image) error { return checkQuotas(a, cfg, image) }
	result, err := provision.Rehearse(ctx, vfs.OS(), cfg.DataDir, o)
	if _, inDir := errors.AsType[*provision.DirError](err); inDir {
		return exit.Wrap(exit.Input, err)
	} else if err != nil {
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

// noteRunningNode says what the move will cost the node's present clients.
func noteRunningNode(a *app.App, ctx context.Context, cfg *config.Config, clusterID string) error {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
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
				output.Printable(cmp.Or(c.Application, `""`)+" of "+c.User), app.FormatShare(c.Waiting.Share))
		}
	}
	return nil
}
