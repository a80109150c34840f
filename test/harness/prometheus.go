package harness

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/common/model"
)

// Prometheus is a Prometheus server.
type Prometheus struct {
	*Process
	Address string // host:port
}

const prometheusConfig = `global: {scrape_interval: 1s, evaluation_interval: 5s}
rule_files: [%q]
scrape_configs: [{job_name: kaasd, static_configs: [{targets: ["%s"]}]}]
`

// RunPrometheus runs Prometheus until the test ends. It scrapes each HTTP host:port every
// second, and evaluates the shipped rules.
func RunPrometheus(t testing.TB, targets ...string) *Prometheus {
	t.Helper()
	dir := t.TempDir()
	address := FreeAddress()
	rules := filepath.Join(Root(), "deploy", "prometheus", "kaasd-rules.yaml")
	config := filepath.Join(dir, "prometheus.yaml")
	Must(t, os.WriteFile(config, fmt.Appendf(nil, prometheusConfig, rules, strings.Join(targets, `", "`)), 0o600))
	p, err := Start(serverCommand(nil, "prometheus", "--config.file", config,
		"--storage.tsdb.path", dir, "--web.listen-address", address, "--log.level", "warn"))
	Must(t, err)
	t.Cleanup(p.Kill)
	return &Prometheus{p, address}
}

// Query evaluates an expression at the present time.
func (p *Prometheus) Query(expr string) (model.Vector, error) {
	return Query(p.Address, url.Values{"query": {expr}})
}

// Query calls the instant query API of Prometheus or VictoriaMetrics at a host:port.
func Query(address string, parameters url.Values) (model.Vector, error) {
	resp, err := http.PostForm("http://"+address+"/api/v1/query", parameters)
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
