//go:build e2e

package monitoring

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/codec/record"
	"kaasd/test/harness"
)

type dashboard struct {
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []struct {
		Type, Title string
		Datasource  struct{ UID string }
		Targets     []struct{ Expr, LegendFormat string }
	}
}

func TestDashboardQueriesReturnData(t *testing.T) {
	t.Parallel()
	b := startLoadedBroker(t, t.TempDir())
	abandonRequest(t, b)
	checkDashboard(t, "kaasd.json", b)
}

// abandonRequest lets a member of the pool batch leave while the pool's limit holds its second request.
func abandonRequest(t *testing.T, b *harness.Broker) {
	conn, err := harness.Dial(b.Address, harness.Timeout)
	must(t, err)
	defer conn.Close()
	conn.ClientID = new("batch-2")
	request := func(size int) kmsg.Request {
		partition := kmsg.ProduceRequestTopicPartition{Records: record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()}
		topic := kmsg.ProduceRequestTopic{Topic: "logs.app", Partitions: []kmsg.ProduceRequestTopicPartition{partition}}
		return &kmsg.ProduceRequest{Version: 8, Acks: 1, Topics: []kmsg.ProduceRequestTopic{topic}}
	}
	must(t, conn.Send(request(700_000)))
	must(t, conn.AwaitAck())
	must(t, conn.Send(request(1)))
	time.Sleep(2 * time.Second) // after a shorter wait, the request would be stored
}

// checkDashboard waits until every query of a dashboard returns data about b.
func checkDashboard(t *testing.T, file string, b *harness.Broker) {
	content, err := os.ReadFile(filepath.Join(harness.Root(), "deploy", "grafana", file))
	must(t, err)
	var d dashboard
	must(t, json.Unmarshal(content, &d))
	if len(d.Panels) == 0 {
		t.Fatal("the dashboard has no panels")
	}
	p := startPrometheus(t, b)

	// The variables as Grafana expands them when "All" is selected.
	variables := strings.NewReplacer("$__rate_interval", "1m", "$instance", b.HTTP, "$quota", ".*", "$user", ".*", "$client_id", ".*")
	wantData := func(expr string, labels ...string) {
		selectable := variables.Replace(expr)
		expr = strings.ReplaceAll(selectable, "$tenant", ".*")
		p.await(t, expr, 0, math.MaxFloat64)
		for _, label := range labels {
			p.awaitSample(t, expr, "the label "+label, func(s *model.Sample) bool { return s.Metric[model.LabelName(label)] != "" })
		}
		if expr != selectable {
			checkTenantFilter(t, p, selectable)
		}
	}
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			match := labelValues.FindStringSubmatch(v.Query)
			wantData(match[1], match[2])
		}
	}
	for _, panel := range d.Panels {
		if panel.Type != "row" && (len(panel.Targets) == 0 || panel.Datasource.UID != "${datasource}") {
			t.Errorf("%s: got %+v, want a query of the data source variable", panel.Title, panel)
		}
		for _, target := range panel.Targets {
			wantData(target.Expr, legendLabels(target.LegendFormat)...)
		}
	}
}

var labelValues = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)

// checkTenantFilter checks that a query shows the pool batch only if that is selected.
func checkTenantFilter(t *testing.T, p *prometheus, expr string) {
	t.Helper()
	p.await(t, strings.ReplaceAll(expr, "$tenant", "batch"), 0, math.MaxFloat64)
	others, err := p.Query(strings.ReplaceAll(expr, "$tenant", "absent"))
	if err != nil || len(others) > 0 {
		t.Errorf("%s: got %v, %v for an absent tenant, want nothing", expr, others, err)
	}
}

func legendLabels(format string) (labels []string) {
	for _, match := range regexp.MustCompile(`{{(\w+)}}`).FindAllStringSubmatch(format, -1) {
		labels = append(labels, match[1])
	}
	return labels
}
