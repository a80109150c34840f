//go:build !nocluster

package clustercmd

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"go.uber.org/zap"

	"kaasd/internal/broker"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/exit"
	"kaasd/internal/cli/output"
	"kaasd/internal/config"
	"kaasd/internal/input/bytesize"
	"kaasd/internal/provision"
	"kaasd/internal/storage/object/retry"
	"kaasd/internal/storage/remote"
)

func recoverCluster(a *app.App, c *cobra.Command, _ []string) error {
	cfg, err := loadClusterConfig(a, c)
	if err != nil {
		return err
	}
	o, err := connectStores(a, c.Context(), cfg)
	if err != nil {
		return err
	}
	defer o.KV.Close()
	a.Note("checking that no broker is running")
	progress := a.NewProgress()
	o.Progress = func(state provision.Progress) { showProvisioning(progress, state) }
	recovery, err := provision.Recover(retry.Background(c.Context()), o)
	progress.Clear()
	if err != nil {
		return err
	}
	for _, warning := range recovery.Warnings {
		a.Note("warning: %s", warning)
	}
	if a.WantsJSON() {
		return a.PrintJSON(recovery)
	}
	printProvisioned(a, "recovered", recovery.Result)
	a.PrintLine("metadata as of %s", recovery.MetadataTime.UTC().Format(time.RFC3339))
	clients := "the transactional producers"
	if recovery.FastCommits {
		clients = "all producers and consumers"
	}
	a.Note("start the brokers, then restart %s", clients)
	return nil
}

func loadClusterConfig(a *app.App, c *cobra.Command) (*config.Config, error) {
	cfg, err := a.LoadConfig(c)
	if err != nil {
		return nil, err
	}
	a.NoteUnreadConfig(cfg)
	if !cfg.Cluster.Enabled() {
		return nil, exit.Usagef("cluster.etcd.endpoints is required (%s)", app.SeeHelp(c))
	}
	return cfg, nil
}

func connectStores(a *app.App, ctx context.Context, cfg *config.Config) (o provision.Options, err error) {
	o = provision.Options{ClusterID: cfg.ClusterID, Shards: cfg.Cluster.Shards}
	o.FastOffsets = cfg.Cluster.Fast.Covers(remote.FastOffsets)
	o.KV, o.Bucket, err = broker.Connect(ctx, cfg.Cluster, zap.NewNop(), prometheus.NewRegistry())
	return o, app.StartError(cfg, err)
}

// showProvisioning also logs the end of each step.
func showProvisioning(p *app.Progress, state provision.Progress) {
	s := output.Progress{Step: state.Step, Done: int64(state.Logs), Total: int64(state.TotalLogs), Detail: strconv.Itoa(state.Logs)}
	if state.TotalLogs > 0 {
		s.Detail += fmt.Sprintf(" of %d", state.TotalLogs)
	}
	if state.TotalBytes > 0 {
		counts := s.Detail
		s = app.ByteProgress(state.Step, state.Bytes, state.TotalBytes)
		s.Detail = counts + ", " + s.Detail
	}
	if state.Logs == state.TotalLogs {
		p.Log(s)
	}
	p.Show(s)
}

func printProvisioned(a *app.App, verb string, r provision.Result) {
	a.PrintLine("%s cluster %s: %s, %s, %s", verb, r.ClusterID,
		output.Count(r.Topics, "topic", "topics"), output.Count(r.Partitions, "partition", "partitions"), bytesize.Approx(float64(r.Bytes)))
}
