//go:build !nocluster

package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/bytesize"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/object/retry"
	"kaasd/internal/provision"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

const progressInterval = time.Second

func (a *app) importCluster(c *cobra.Command, _ []string) error {
	cfg, err := a.loadClusterConfig(c)
	if err != nil {
		return err
	}
	dir, err := segment.OpenStopped(vfs.OS(), cfg.DataDir)
	if _, locked := errors.AsType[*vfs.LockedError](err); locked {
		return fmt.Errorf("%w (stop the broker first)", err)
	} else if err != nil {
		return exit.Wrap(exit.Input, err)
	}
	defer dir.Close()
	o, err := a.connectStores(c.Context(), cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	result, err := provision.Import(retry.Background(c.Context()), dir, o)
	if err != nil {
		return err
	}
	if a.json() {
		return a.printJSON(result)
	}
	a.printProvisioned("imported", result)
	a.note("start each broker with an empty data.dir; %s is unchanged", cfg.DataDir)
	return nil
}

func (a *app) recoverCluster(c *cobra.Command, _ []string) error {
	cfg, err := a.loadClusterConfig(c)
	if err != nil {
		return err
	}
	o, err := a.connectStores(c.Context(), cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	a.note("checking that no broker is running")
	recovery, err := provision.Recover(retry.Background(c.Context()), o)
	if err != nil {
		return err
	}
	if a.json() {
		return a.printJSON(recovery)
	}
	for _, warning := range recovery.Warnings {
		a.note("warning: %s", warning)
	}
	a.printProvisioned("recovered", recovery.Result)
	a.printLine("metadata as of %s", recovery.MetadataTime.UTC().Format(time.RFC3339))
	a.note("start the brokers, then restart the transactional producers")
	return nil
}

func (a *app) loadClusterConfig(c *cobra.Command) (*config.Config, error) {
	cfg, err := a.loadConfig(c)
	if err == nil && !cfg.Cluster.Enabled() {
		return nil, exit.Usagef("cluster.etcd.endpoints is required (%s)", seeHelp(c))
	}
	return cfg, err
}

func (a *app) connectStores(ctx context.Context, cfg *config.Config) (o provision.Options, err error) {
	o = provision.Options{ClusterID: cfg.ClusterID, Shards: cfg.Cluster.Shards, Progress: a.progressPrinter()}
	o.KV, o.Bucket, err = broker.Connect(ctx, cfg.Cluster, zap.NewNop(), prometheus.NewRegistry())
	return o, startError(cfg, err)
}

// progressPrinter prints one line per progressInterval, and one at the end of a step.
func (a *app) progressPrinter() func(provision.Progress) {
	last := time.Now()
	return func(p provision.Progress) {
		if p.Logs != p.TotalLogs && time.Since(last) < progressInterval {
			return
		}
		last = time.Now()
		line := fmt.Sprintf("%s: %d", p.Step, p.Logs)
		if p.TotalLogs > 0 {
			line += fmt.Sprintf(" of %d", p.TotalLogs)
		}
		if p.TotalBytes > 0 {
			line += fmt.Sprintf(", %s of %s", bytesize.Approx(float64(p.Bytes)), bytesize.Approx(float64(p.TotalBytes)))
		}
		a.note("%s", line)
	}
}

func (a *app) printProvisioned(verb string, r provision.Result) {
	a.printLine("%s cluster %s: %s, %s, %s", verb, r.ClusterID,
		output.Count(r.Topics, "topic", "topics"), output.Count(r.Partitions, "partition", "partitions"), bytesize.Approx(float64(r.Bytes)))
}
