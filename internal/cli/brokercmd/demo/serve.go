package demo

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"kaasd/internal/broker"
	"kaasd/internal/cli/client"
	"kaasd/internal/cli/perf"
	"kaasd/internal/ctxtime"
)

//go:embed policy.yaml
var policy []byte

// retention bounds the disk space of a demo that runs indefinitely.
var retention = map[string]*string{"retention.bytes": new("33554432"), "segment.bytes": new("8388608")}

// saturating is above the broker total, and bounds the load if that limit is removed.
const saturating = 32 << 20

// maxReportGroups bounds the groups if their limit is removed.
const maxReportGroups = 100

// Tenant is a client that Serve keeps running.
type Tenant struct {
	User     string `json:"user"`
	ClientID string `json:"client_id"`
	Behavior string `json:"behavior"`

	user  *user
	rate  int64         // bytes per second; 0 for the tenant that creates groups instead
	phase time.Duration // if set, it alternately produces and pauses for this long
}

// Tenants describes the clients of Serve.
func (d *Demo) Tenants() []Tenant {
	tenant := func(u *user, clientID string, rate int64, phase time.Duration, behavior string) Tenant {
		return Tenant{u.name, clientID, behavior, u, rate, phase}
	}
	tenants := []Tenant{
		tenant(d.alice, "checkout", 400<<10, 0, "stays below its user quota"),
		tenant(d.bob, "log-shipper", saturating, 0, "is throttled by its user quota"),
		tenant(d.carol, "etl-orders", saturating, 20*time.Second, "runs for 20 s, then pauses for 20 s"),
		tenant(d.carol, "backfill", saturating, 0, "takes what the others leave of the broker total"),
		tenant(d.carol, "metrics-agent", 600<<10, 0, "exceeds a limit in observe mode"),
		tenant(d.alice, "reports", 0, 0, "uses a new group for each report, until max_groups rejects it"),
	}
	for _, team := range d.teams {
		behavior := fmt.Sprintf("writes to %s in its namespace, which is stored as %s.%[1]s", team.topic, team.name)
		tenants = append(tenants, tenant(team, "storefront", 100<<10, 0, behavior))
	}
	return tenants
}

func (d *Demo) configureServe(c *broker.Config) error {
	d.PolicyFile, d.topicConfigs = filepath.Join(d.dir, "policy.yaml"), retention
	c.Quota.PolicyFile, c.Storage.RetentionInterval = d.PolicyFile, time.Second
	return os.WriteFile(d.PolicyFile, policy, 0o600)
}

// Serve runs the tenants until ctx is canceled, and a group "billing" for alice and in each namespace.
func (d *Demo) Serve(ctx context.Context) error {
	clients, running := errgroup.WithContext(ctx)
	for _, t := range d.Tenants() {
		run := t.produce
		if t.rate == 0 {
			run = t.createGroups
		}
		clients.Go(func() error { return run(running, d.Address) })
	}
	for _, u := range append([]*user{d.alice}, d.teams...) {
		clients.Go(func() error {
			consumer := perf.Consumer{Topic: u.topic, Interval: time.Second, Follow: true}
			_, err := consumer.Run(running, u.dialer(d.Address, kgo.ClientID("billing"), kgo.ConsumerGroup("billing")))
			return err
		})
	}
	if err := clients.Wait(); ctx.Err() == nil {
		return err
	}
	return nil
}

func (t Tenant) produce(ctx context.Context, address string) error {
	producer := perf.Producer{
		Topic: t.user.topic, Duration: t.phase, Interval: time.Second,
		RecordSize: recordSize, BatchSize: batchSize, Rate: t.rate,
	}
	for ctx.Err() == nil {
		if _, err := producer.Run(ctx, t.user.dialer(address, kgo.ClientID(t.ClientID))); err != nil {
			return fmt.Errorf("produce as %s: %w", t.ClientID, err)
		}
		ctxtime.Sleep(ctx, t.phase)
	}
	return nil
}

// createGroups commits an offset for one more group every second.
func (t Tenant) createGroups(ctx context.Context, address string) error {
	c, err := t.user.dial(ctx, address, kgo.ClientID(t.ClientID))
	if err != nil {
		return err
	}
	defer c.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(t.user.topic, 0, 0, -1)
	for i := 0; ctxtime.Sleep(ctx, time.Second); i++ {
		// A rejection is an error of the partition, and is what this tenant shows.
		if _, err := kadm.NewClient(c.Client).CommitOffsets(ctx, fmt.Sprint("report-", i%maxReportGroups), offsets); err != nil {
			return fmt.Errorf("commit as %s: %w", t.ClientID, err)
		}
	}
	return nil
}

func (u *user) dialer(address string, identity ...kgo.Opt) perf.Dialer {
	return func(ctx context.Context, opts ...kgo.Opt) (*client.Cluster, error) {
		return u.dial(ctx, address, append(opts, identity...)...)
	}
}
