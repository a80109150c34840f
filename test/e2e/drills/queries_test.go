//go:build e2e && linux

package drills

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness"
)

// panel returns the first query of a panel as Grafana expands it with the brokers of prod selected.
func (d *drill) panel(title string) string {
	var instances []string
	for _, g := range d.targets {
		if strings.Contains(g.labels, `namespace="prod"`) {
			instances = append(instances, regexp.MustCompile(`instance="(.*?)"`).FindStringSubmatch(g.labels)[1])
		}
	}
	// The interval is four times that of the scrapes.
	variables := strings.NewReplacer("$instance", strings.Join(instances, "|"), "$__rate_interval", "4m",
		"$tenant", ".*", "$quota", ".*", "$user", ".*", "$client_id", ".*")
	for _, file := range []string{"kaasd.json", "kaasd-cluster.json"} {
		var dashboard struct {
			Panels []struct {
				Title   string
				Targets []struct{ Expr string }
			}
		}
		harness.Must(d.t, json.Unmarshal(readShipped(d.t, "deploy/grafana/"+file), &dashboard))
		for _, p := range dashboard.Panels {
			if p.Title == title {
				return variables.Replace(p.Targets[0].Expr)
			}
		}
	}
	d.t.Fatalf("no dashboard has the panel %q", title)
	return ""
}

// guideQuery returns the query of the monitoring guide that reads a metric.
func guideQuery(t *testing.T, metric string) string {
	return strings.TrimSpace(harness.CodeBlock(t, "docs/monitoring.md", "promql", metric))
}

const lastThrottled = "kaasd_client_last_throttled_timestamp_seconds"

const shortJobsPolicy = `version: 1
broker: {produce: 1MiB}
pools: [{name: batch, client_ids: ["pool-*"], produce: 8KiB}]
topics: [{name: shop.audit, produce: 8KiB}]
`

// TestOneQueryNamesShortJobs has twelve jobs that begin and end between two scrapes, two under each of six limits.
func TestOneQueryNamesShortJobs(t *testing.T) {
	t.Parallel()
	inBothPlaces(t, anywhere, nameShortJobs)
}

func nameShortJobs(t *testing.T, clustered bool) {
	d := newDrill(t, clustered)
	d.addFlags("--quota-window-num=2", "--quota-policy-file", d.writeFile("policy", shortJobsPolicy))
	if clustered {
		d.addFlags("--quota-scope=cluster")
	}
	d.begin(false)
	d.hold(phaseMinutes, unsettled.absent)
	healthy := d.now()

	var want []string
	for _, job := range []struct {
		name, user, topic string
		size              int
		command, labels   string
	}{
		{"quota", member, "orders", 20_000, "quota set --user app --client-id-prefix quota- produce=8KiB", `quota="produce" scope="quota" name=""`},
		{"request", member, "orders", 10, "quota set --user app --client-id-prefix request- request=0.01%", `quota="request" scope="quota" name=""`},
		{"topic", member, "audit", 20_000, "topic create shop.audit --partitions 3", `quota="produce" scope="topic" name="shop.audit"`},
		{"pool", harness.Operator, "batches", 20_000, "topic create batches --partitions 3", `quota="produce" scope="pool" name="batch"`},
		{"tenant", member, "orders", 20_000, "tenant set shop --produce 8KiB", `quota="produce" scope="pool" name="shop"`},
		{"total", harness.Operator, "bulk", 900_000, "topic create bulk --partitions 3", `quota="produce" scope="broker" name=""`},
	} {
		d.kaasd(job.command)
		for i := range 2 {
			id := fmt.Sprint(job.name, "-", i)
			labels := fmt.Sprintf("user=%q client_id=%q %s", job.user, id, job.labels)
			stop := d.keepWriting(id, job.size, kgo.DefaultProduceTopic(job.topic), login(job.user))
			d.await(1, lastThrottled+" "+labels)
			stop()
			want = append(want, lastThrottled+"{"+strings.ReplaceAll(labels, " ", ",")+"}")
		}
	}
	running := unsettled.and(rises(0, "kaasd_quota_entity_throttle_seconds_total"), above(0, "kaasd_quota_muted_connections"), rises(0, lastThrottled))
	d.hold(phaseMinutes, running.absent)

	query := "(" + guideQuery(t, lastThrottled) + ")"
	for _, job := range want {
		d.wantSome(healthy+1, query+" and on (user, client_id, quota, scope, name) "+job)
	}
	d.wantSome(healthy+1, "count"+query+" == 12")
	d.wantSome(healthy+1, d.panel("Throttled clients")+" == 12")
	d.wantSome(healthy+1, d.panel("Throttled entities")+" == 2") // each prefix
	for _, expr := range []string{query, d.panel("Throttled clients"), d.panel("Throttled entities")} {
		d.wantNone(healthy, expr)
		d.wantNone(healthy+7, expr) // an old throttle does not look current
	}
	d.wantOnly()
	d.finish()
}
