package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"kaasd/internal/admin"
	"kaasd/internal/cli/app"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/output"
	"kaasd/internal/health"
	"kaasd/internal/input/duration"
)

// defaultStatusLogs is the number of logs in the table without --all or --search.
const defaultStatusLogs = 20

type clusterStatusOptions struct {
	http   client.HTTPOptions
	search string
	all    bool
}

func newClusterStatus(a *app.App) *cobra.Command {
	var o clusterStatusOptions
	c := &cobra.Command{
		Use:   "status",
		Short: "say whether the cluster is healthy, and show its brokers and partitions",
		Long: `Show the cluster. The first line is "healthy", or says what is wrong: stalled
writes, a lost lease, partitions without a leader for 10 s, or a broker that is
down. A broker that was stopped with SIGTERM is no fault. One that has crashed
counts until it returns, for at most a day.

The PUTs to the bucket are those of all brokers in the last one to two minutes.

Without --search, --all or -o json, the command lists up to 20 partitions that
are not online. Coordinator shards appear as the topics (groups) and
(transactions). The states are:

  offline  no live broker owns the partition
  loading  its owner does not serve it yet
  moving   its owner hands it over
  online   all others

While the broker cannot reach etcd, it shows the last known state with a note. A
broker that hangs, or whose machine is lost, appears as live until its lease
expires. The exit code is 0 whatever the state; kaasd health checks readiness.`,
		Example: "  kaasd cluster status --http http://broker-1:9404 --search orders",
		Args:    app.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return clusterStatus(a, c.Context(), o) },
	}
	app.AddHTTPFlags(c, &o.http)
	c.Flags().StringVar(&o.search, "search", "", "list the partitions of the topics whose name contains these words")
	c.Flags().BoolVar(&o.all, "all", false, "list all partitions and coordinator shards, as JSON output does")
	return c
}

func clusterStatus(a *app.App, ctx context.Context, o clusterStatusOptions) error {
	h, err := a.HTTPClient(o.http)
	if err != nil {
		return err
	}
	complete, limit := o.all || o.search != "" || a.WantsJSON(), defaultStatusLogs
	if complete {
		limit = math.MaxInt32
	}
	var c admin.Cluster
	query := url.Values{"search": {o.search}, "limit": {strconv.Itoa(limit)}}
	if _, err := h.GetJSON(ctx, "/v1/cluster?"+query.Encode(), &c); errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("%s is not a broker in cluster mode (cluster.etcd.endpoints enables it)", h.URL)
	} else if err != nil {
		return err
	}
	var verdict admin.Health // a broker that a rolling upgrade has not reached has none
	if _, err := h.GetJSON(ctx, admin.HealthPath, &verdict); err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	a.NoteEndpoint(o.http, h)
	for _, warning := range verdict.Brokers.Warnings() {
		a.Note("warning: %s", warning)
	}
	if !c.Serving {
		a.Note("broker %d has no valid lease in etcd, so its view may be outdated", c.NodeID)
	}
	for _, d := range c.Differences {
		a.Note("warning: %s: brokers %v have differed from broker %d for %s (%s)",
			d.Subject, d.Brokers, c.NodeID, duration.Approx(c.AsOf.Sub(d.Since)), d.Advice)
	}
	if a.WantsJSON() {
		return a.PrintJSON(struct {
			admin.Cluster
			Health admin.Health `json:"health,omitzero"`
		}{c, verdict})
	}
	if !complete {
		c.Logs = slices.DeleteFunc(c.Logs, func(l admin.Log) bool { return l.State == admin.LogOnline })
		c.Matched = c.Counts.Leaderless + c.Counts.Moving
	}
	printCluster(a, c, verdict)
	switch omitted := c.Matched - len(c.Logs); {
	case c.Matched == 0 && o.search != "":
		a.Note("no topic matches")
	case omitted > 0:
		a.Note("%d more partitions and shards are not online (use --all or --search)", omitted)
	}
	return nil
}

func printCluster(a *app.App, c admin.Cluster, verdict admin.Health) {
	if verdict.Text != "" {
		a.PrintLine("%s", verdict.Text)
	}
	a.PrintLine("cluster %s: %s, %s, %d coordinator shards; %d without a leader, %d moving", c.ClusterID,
		output.Count(len(c.Brokers), "broker", "brokers"), output.Count(c.Counts.Partitions, "partition", "partitions"),
		c.Counts.Shards, c.Counts.Leaderless, c.Counts.Moving)
	if verdict.Text != "" {
		a.PrintLine("%s", describePuts(verdict.PutsPerSecond))
	}
	switch fast := c.FastCommits; fast.State {
	case "on":
		a.PrintLine("fast commits on broker %d: on", c.NodeID)
	case "paused":
		a.PrintLine("fast commits on broker %d: paused, because %s", c.NodeID, fast.Detail)
	}
	a.PrintLine("")
	output.Table(a.Out, "", clusterBrokerRows(c, verdict.Faults))
	if len(c.Logs) > 0 {
		a.PrintLine("")
		output.Table(a.Out, "", clusterLogRows(c.Logs))
	}
}

func describePuts(perSecond float64) string {
	const month = 30 * 24 * time.Hour
	return fmt.Sprintf("bucket: %.1f PUTs a second, or %.1f million a month (under load, a longer cluster.wal.interval needs fewer)",
		perSecond, perSecond*month.Seconds()/1e6)
}

func clusterBrokerRows(c admin.Cluster, faults []health.Fault) [][]string {
	rows := [][]string{{"BROKER", "STATE", "PARTITIONS", "SHARDS", "UPTIME", "VERSION", "LISTENERS"}}
	hasRacks := slices.ContainsFunc(c.Brokers, func(b admin.ClusterBroker) bool { return b.Rack != "" })
	if hasRacks {
		rows[0] = append(rows[0], "RACK")
	}
	for _, b := range c.Brokers {
		state := "live"
		if b.Leaving {
			state = "leaving"
		}
		if b.Controller {
			state += ",controller"
		}
		uptime := duration.Approx(max(c.AsOf.Sub(b.Started), 0))
		row := []string{
			fmt.Sprint(b.ID), state, fmt.Sprint(b.Partitions), fmt.Sprint(b.Shards), uptime, b.Version, strings.Join(b.Listeners, ","),
		}
		if hasRacks {
			row = append(row, cmp.Or(b.Rack, "-"))
		}
		rows = append(rows, row)
	}
	for _, f := range faults {
		if f.Kind == health.Down && len(f.Brokers) == 1 {
			rows = append(rows, append([]string{fmt.Sprint(f.Brokers[0]), "down"}, slices.Repeat([]string{"-"}, len(rows[0])-2)...))
		}
	}
	return rows
}

func clusterLogRows(logs []admin.Log) [][]string {
	rows := [][]string{{"TOPIC", "PARTITION", "OWNER", "EPOCH", "STATE"}}
	for _, l := range logs {
		owner, state := "-", string(l.State)
		if l.Owner != nil {
			owner = fmt.Sprint(*l.Owner)
		}
		if l.MovingTo != nil {
			state += fmt.Sprintf(" to %d", *l.MovingTo)
		}
		if l.PinnedTo != nil {
			state += fmt.Sprintf(", pinned to %d", *l.PinnedTo)
		}
		rows = append(rows, []string{l.Topic, fmt.Sprint(l.Partition), owner, fmt.Sprint(l.Epoch), state})
	}
	return rows
}
