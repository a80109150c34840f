//go:build e2e && linux

package drills

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"kaasd/test/harness"
)

const (
	abandoned  = "kaasd_tenant_abandoned_requests_total"
	lastDenied = "kaasd_user_last_denied_timestamp_seconds"
)

var teamIsThrottled = above(0.5, `kaasd_team_application_throttled_ratio application="checkout"`).and(followsClock(lastThrottled))

var tenantIncidents = []incident{
	{
		name: "a quota throttles a client",
		cause: func(d *drill) func() {
			d.kaasd("quota set --user " + member + " --client-id checkout produce=8KiB")
			d.keepWriting("checkout", 500)
			return func() { d.kaasd("quota set --user " + member + " --client-id checkout produce=100MiB") }
		},
		configure: func(d *drill) { d.addFlags("--quota-window-num=2") }, // a short burst
		symptoms:  teamIsThrottled.and(rises(0.6, "kaasd_quota_entity_throttle_seconds_total"), flows(0.95*(8<<10), "kaasd_quota_entity_bytes_total")),
		fires:     []string{`KaasdTeamApplicationThrottled{application="checkout"}`},
		sustained: []string{`KaasdClientThrottled{user="app",client_id="checkout",severity="warning"}`},
		panels:    map[string]string{"Throttled clients": "== 1", "Throttled entities": "== 1", "Highest use": "> 0.5"},
	},
	{
		name: "a tenant's limit throttles it",
		cause: func(d *drill) func() {
			d.kaasd("tenant set shop --produce 8KiB --burst 1s")
			d.keepWriting("checkout", 2000)
			return func() { d.kaasd("tenant set shop --produce 100MiB") }
		},
		symptoms:  teamIsThrottled.and(rises(0.6, "kaasd_quota_shared_throttled_seconds_total")),
		fires:     []string{"KaasdTeamApplicationThrottled"},
		sustained: []string{`KaasdSharedLimitThrottling{scope="pool",name="shop"}`},
		panels:    map[string]string{"Throttled clients": "== 1", "Worst state by tenant (worst 20)": "== 2"},
	},
	{
		name: "a client nears its quota", place: singleNode,
		cause: func(d *drill) func() {
			d.kaasd("quota set --user " + member + " --client-id checkout produce=8KiB")
			d.keepWriting("checkout", 500)
			return func() { d.kaasd("quota set --user " + member + " --client-id checkout produce=100MiB") }
		},
		// The burst takes the excess for many minutes.
		configure: func(d *drill) { d.addFlags("--quota-window-num=10000") },
		symptoms:  flows(8<<10, "kaasd_quota_entity_bytes_total"),
		later:     []string{`KaasdQuotaNearLimit{user="app",client_id="checkout"}`},
	},
	{
		name: "a service has no ACL",
		configure: func(d *drill) {
			for _, b := range d.brokers {
				b.Users = append(b.Users, "billing")
			}
		},
		cause: func(d *drill) func() {
			d.keepWriting("invoices", 100, login("billing"), kgo.DefaultProduceTopic("shop.orders"))
			return func() { d.kaasd("acl add --user billing --producer --topic shop.orders") }
		},
		symptoms: followsClock(lastDenied),
		fires:    []string{`KaasdClientDenied{user="billing",reason="acl"}`},
	},
	{
		name: "a tool lists what it may not describe",
		configure: func(d *drill) {
			for _, b := range d.brokers {
				b.Users = append(b.Users, "monitor")
			}
		},
		prepare: func(d *drill) {
			d.createGroups(0, 3)
			d.kaasd("acl add --user monitor --cluster --operation describe")
		},
		cause: func(d *drill) func() {
			tool := kadm.NewClient(d.connect("lag-exporter", login("monitor")))
			return d.repeat(func(ctx context.Context) {
				groups, _ := tool.ListGroups(ctx)
				_, _ = tool.Lag(ctx, groups.Groups()...)
				_, _ = tool.ListTopics(ctx)
				_, _ = tool.DescribeAllLogDirs(ctx, nil)
				_, _ = tool.DescribeBrokerConfigs(ctx)
			})
		},
		symptoms: rises(0, `kaasd_request_errors_total api="FindCoordinator" error="GROUP_AUTHORIZATION_FAILED"`), // and no alert
	},
	{
		name: "throttled clients have no series", place: singleNode,
		configure: func(d *drill) { d.addFlags("--metrics-max-entities=1", "--quota-window-num=2") },
		cause: func(d *drill) func() {
			d.kaasd("quota set --user " + member + " --client-default produce=8KiB")
			d.keepWriting("checkout", 500)
			d.keepWriting("cart", 500)
			return func() {
				d.kaasd("quota set --user " + member + " --client-default produce=100MiB")
				d.whileStopped(func() { d.addFlags("--metrics-max-entities=500") })
			}
		},
		symptoms: above(0, "kaasd_quota_folded_entities_at_limit"),
		later:    []string{"KaasdQuotaSeriesFolded"},
		may:      []string{"KaasdClientThrottled", "KaasdQuotaNearLimit"},
	},
	{
		name: "a tenant is at its storage limit",
		cause: func(d *drill) func() {
			d.kaasd("tenant set shop --max-storage 1MiB")
			d.keepWriting("checkout", 20_000)
			return func() { d.kaasd("tenant set shop --max-storage 100GiB") }
		},
		symptoms: rises(0, `kaasd_tenant_rejections_total resource="storage"`).and(above(0, "kaasd_team_application_rejected")),
		fires:    []string{`KaasdTenantRejected{pool="shop",resource="storage"}`, `KaasdTeamApplicationRejected{application="checkout"}`},
		later:    []string{`KaasdTenantNearLimit{pool="shop"}`, `KaasdTeamNearLimit{resource="storage"}`},
		panels:   map[string]string{"Rejected writes": "> 0", "Worst state by tenant (worst 20)": "== 3"},
	},
	{
		name: "a new tenant is rejected before its first scrape",
		cause: func(d *drill) func() {
			d.rejectNewTenant()
			return nil
		},
		fires: []string{`KaasdTenantRejected{pool="ads",resource="partitions"}`},
	},
	{
		// In a cluster, neither broker coordinates enough of the groups.
		name: "a tenant nears a limit that is higher in another release",
		prepare: func(d *drill) {
			for _, r := range []*release{d.release, d.staging} {
				r.kaasd("tenant set shop --max-groups 10")
				r.createGroups(0, 5)
			}
		},
		cause: func(d *drill) func() {
			d.staging.kaasd("tenant set shop --max-groups 100")
			d.createGroups(5, 9)
			d.await(9, `kaasd_tenant_usage pool="shop" resource="groups"`)
			return func() { d.kaasd("tenant set shop --max-groups 20") }
		},
		later:  []string{`KaasdTenantNearLimit{pool="shop",resource="groups"}`, `KaasdTeamNearLimit{resource="groups"}`},
		panels: map[string]string{"Use of tenants' limits": "== 0.9"},
	},
	{
		name: "a producer's records are too large",
		prepare: func(d *drill) {
			d.kaasd("topic create shop.small --partitions 3 --config max.message.bytes=1000")
		},
		cause: func(d *drill) func() {
			return d.keepWriting("checkout", 2000, kgo.DefaultProduceTopic("small"))
		},
		symptoms: rises(0, `kaasd_request_errors_total error="MESSAGE_TOO_LARGE"`),
		fires:    []string{`KaasdWritesRejected{error="MESSAGE_TOO_LARGE"}`},
		panels:   map[string]string{"Rejected writes": "> 0"},
	},
	{
		name: "one record is too large", place: singleNode,
		cause: func(d *drill) func() {
			client := d.connect("checkout", kgo.ProducerBatchMaxBytes(4<<20))
			if client.ProduceSync(d.t.Context(), records(2 << 20)[0]).FirstErr() == nil {
				d.t.Fatal("the record was stored")
			}
			return nil
		},
		within: 1, // and no alert
		panels: map[string]string{"Rejected writes": "> 0"},
	},
	{
		name: "the broker has too many connections", place: singleNode,
		configure: func(d *drill) { d.addFlags("--max-connections=20") },
		cause: func(d *drill) func() {
			for i := range 30 {
				d.keepWriting(fmt.Sprint("checkout-", i), 100)
			}
			return func() { d.whileStopped(func() { d.addFlags("--max-connections=1000") }) }
		},
		symptoms: rises(0, "kaasd_connections_rejected_total"),
		fires:    []string{`KaasdTenantRejected{resource="connections"}`},
		may:      []string{"KaasdBudgetFilling", "KaasdTenantNearLimit"},
	},
	{
		name: "producers time out under a limit",
		cause: func(d *drill) func() {
			d.kaasd("tenant set shop --produce 8KiB --burst 1s")
			for range 4 {
				d.keepWriting("checkout", 10_000, kgo.MaxVersions(kversion.V1_1_0()), // it does not pause by itself
					kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second))
			}
			return func() { d.kaasd("tenant set shop --produce 100MiB") }
		},
		symptoms: rises(0, abandoned),
		fires:    []string{`KaasdProducersTimingOut{pool="shop",waited_for="tenant"}`},
		may:      []string{"KaasdSharedLimitThrottling"},
		panels:   map[string]string{"Producers that time out (top 20)": "> 0"},
	},
	{
		name: "producers time out while they wait for memory",
		// With large socket buffers, these small requests would arrive while they wait.
		configure: func(d *drill) { d.addFlags("--queued-max-request-bytes=2MiB", "--socket-receive-buffer-bytes=16384") },
		cause: func(d *drill) func() {
			for range 40 {
				d.keepWriting("device", 70_000, kgo.Dialer(harness.SlowDialer(100_000)),
					kgo.ProduceRequestTimeout(100*time.Millisecond), kgo.RequestTimeoutOverhead(3*time.Second))
			}
			return func() {
				d.addFlags("--queued-max-request-bytes=512MiB")
				d.kill()
				d.start()
			}
		},
		symptoms: rises(0, abandoned+` waited_for="memory"`).and(
			rises(0.5, `kaasd_tenant_wait_seconds_total resource="memory"`), above(0, `kaasd_team_application_waiting_ratio resource="memory"`)),
		fires:  []string{`KaasdProducersTimingOut{pool="shop",waited_for="memory"}`},
		may:    []string{"KaasdTeamMetricsMissing"},
		panels: map[string]string{"Who waits, and for what (top 20)": `> 0.5 and on (resource) kaasd_tenant_wait_seconds_total{resource="memory"}`},
	},
	{
		name:    "a trim deletes records that a group has not read",
		prepare: func(d *drill) { d.createGroups(0, 1) },
		cause: func(d *drill) func() {
			d.kaasd("topic trim shop.orders --to 1 --yes")
			return nil
		},
		symptoms: above(0, "kaasd_group_deleted_unread_records").and(above(0, "kaasd_team_group_deleted_unread_records")),
		fires:    []string{`KaasdGroupLosingRecords{group="shop.group-0"}`, `KaasdTeamLosingRecords{group="group-0"}`},
	},
	{
		name: "failed jobs are dropped",
		cause: func(d *drill) func() {
			d.failJobs("errors.deadletterqueue.topic.name=missing")
			return nil
		},
		symptoms: reaches(3, `kaasd_group_failed_records_total outcome="dropped"`).and(
			reaches(3, `kaasd_team_group_failed_records_total outcome="dropped"`)),
		fires: []string{`KaasdFailedRecordsDropped{group="shop.workers"}`, `KaasdTeamFailedRecordsDropped{group="workers"}`},
	},
}

func (d *drill) rejectNewTenant() {
	d.kaasd("tenant create ads --admins= --max-partitions 1")
	create := append([]string{"topic", "create", "ads.clicks", "--partitions=2"}, d.OperatorFlags(d.t)...)
	if harness.Command(d.Binary, create...).Run() == nil {
		d.t.Fatal("the topic was created")
	}
}

// createGroups lets the groups with the numbers from first to before end commit the start of orders.
func (r *release) createGroups(first, end int) {
	for i := first; i < end; i++ {
		r.kaasd(fmt.Sprintf("group reset shop.group-%d --topic shop.orders --to 0 --yes", i))
	}
}

// failJobs lets a share group with these configs reject the records of orders.
func (r *release) failJobs(configs ...string) {
	harness.SetGroupConfigs(r.t, r.connect("admin"), "workers", append(configs, "share.auto.offset.reset=earliest")...)
	worker := r.connect("worker", kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.FetchMaxWait(50*time.Millisecond))
	defer worker.Close()
	ctx, cancel := context.WithTimeout(r.t.Context(), harness.Timeout)
	defer cancel()
	for rejected := 0; rejected < 3; {
		for job := range worker.PollFetches(ctx).RecordsAll() {
			job.Ack(kgo.AckReject)
			rejected++
		}
		harness.Must(r.t, ctx.Err())
		harness.Must(r.t, worker.FlushAcks(ctx))
	}
	r.await(3, "kaasd_group_failed_records_total")
}
