//go:build !nocluster

package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/provision"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/remote"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/vfs"
)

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
	progress := a.newProgress()
	o.Progress = progress.showProvisioning
	result, err := provision.Import(retry.Background(c.Context()), dir, o)
	progress.clear()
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
	progress := a.newProgress()
	o.Progress = progress.showProvisioning
	recovery, err := provision.Recover(retry.Background(c.Context()), o)
	progress.clear()
	if err != nil {
		return err
	}
	for _, warning := range recovery.Warnings {
		a.note("warning: %s", warning)
	}
	if a.json() {
		return a.printJSON(recovery)
	}
	a.printProvisioned("recovered", recovery.Result)
	a.printLine("metadata as of %s", recovery.MetadataTime.UTC().Format(time.RFC3339))
	clients := "the transactional producers"
	if recovery.FastCommits {
		clients = "all producers and consumers"
	}
	a.note("start the brokers, then restart %s", clients)
	return nil
}

func (a *app) loadClusterConfig(c *cobra.Command) (*config.Config, error) {
	cfg, err := a.loadConfig(c)
	if err != nil {
		return nil, err
	}
	a.noteUnreadConfig(cfg)
	if !cfg.Cluster.Enabled() {
		return nil, exit.Usagef("cluster.etcd.endpoints is required (%s)", seeHelp(c))
	}
	return cfg, nil
}

func (a *app) connectStores(ctx context.Context, cfg *config.Config) (o provision.Options, err error) {
	o = provision.Options{ClusterID: cfg.ClusterID, Shards: cfg.Cluster.Shards}
	o.FastOffsets = cfg.Cluster.Fast.Covers(remote.FastOffsets)
	o.KV, o.Bucket, err = broker.Connect(ctx, cfg.Cluster, zap.NewNop(), prometheus.NewRegistry())
	return o, startError(cfg, err)
}

// showProvisioning also logs the end of each step.
func (p *progress) showProvisioning(state provision.Progress) {
	s := output.Progress{Step: state.Step, Done: int64(state.Logs), Total: int64(state.TotalLogs), Detail: strconv.Itoa(state.Logs)}
	if state.TotalLogs > 0 {
		s.Detail += fmt.Sprintf(" of %d", state.TotalLogs)
	}
	if state.TotalBytes > 0 {
		counts := s.Detail
		s = byteProgress(state.Step, state.Bytes, state.TotalBytes)
		s.Detail = counts + ", " + s.Detail
	}
	if state.Logs == state.TotalLogs {
		p.log(s)
	}
	p.show(s)
}

func (a *app) printProvisioned(verb string, r provision.Result) {
	a.printLine("%s cluster %s: %s, %s, %s", verb, r.ClusterID,
		output.Count(r.Topics, "topic", "topics"), output.Count(r.Partitions, "partition", "partitions"), bytesize.Approx(float64(r.Bytes)))
}
