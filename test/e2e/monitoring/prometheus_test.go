//go:build e2e

package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/prometheus/common/model"

	"kaasd/test/harness"
)

// prometheus is a Prometheus server that scrapes one broker every second.
type prometheus struct {
	*harness.Process
	address string
}

func startPrometheus(t *testing.T, b *harness.Broker) *prometheus {
	t.Helper()
	dir, address := t.TempDir(), harness.FreeAddress()
	config := fmt.Sprintf("scrape_configs: [{job_name: kaasd, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]", b.HTTP)
	cmd := harness.Command("prometheus", "--config.file", writeFile(t, dir, "prometheus.yaml", config),
		"--storage.tsdb.path", dir, "--web.listen-address", address, "--log.level", "warn")
	return &prometheus{start(t, cmd), address}
}

func (p *prometheus) query(expr string) (model.Vector, error) {
	resp, err := http.PostForm("http://"+p.address+"/api/v1/query", url.Values{"query": {expr}})
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var body struct {
		Error string
		Data  struct{ Result model.Vector }
	}
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return nil, err
	}
	if body.Error != "" {
		return nil, fmt.Errorf("%s: %s", resp.Status, body.Error)
	}
	return body.Data.Result, nil
}

// await waits until expr has a sample between low and high.
func (p *prometheus) await(t *testing.T, expr string, low, high model.SampleValue) {
	t.Helper()
	p.awaitSample(t, expr, fmt.Sprintf("a value from %g to %g", low, high), func(s *model.Sample) bool { return low <= s.Value && s.Value <= high })
}

func (p *prometheus) awaitSample(t *testing.T, expr, want string, matches func(*model.Sample) bool) {
	t.Helper()
	var result model.Vector
	var queryErr error
	err := p.WaitUntil(func() bool {
		result, queryErr = p.query(expr)
		return slices.ContainsFunc(result, matches)
	})
	if err != nil {
		t.Fatalf("%s: got [%v] and error %v, want %s\n%v", expr, result, queryErr, want, err)
	}
}
