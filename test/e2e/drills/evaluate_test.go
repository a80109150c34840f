//go:build e2e && linux

package drills

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"kaasd/test/harness"
)

// checkDelay puts a query between two scrapes. At the moment of one, a range of a minute would hold two samples.
const checkDelay = 20 * time.Second

// check is a query that must return nothing just after a minute's scrape.
type check struct {
	minute int
	expr   string
}

type ruleFile struct {
	Groups []ruleGroup `yaml:"groups"`
}

type ruleGroup struct {
	Name  string `yaml:"name"`
	Rules []rule `yaml:"rules"`
}

type rule struct {
	Record      string            `yaml:"record,omitempty"`
	Alert       string            `yaml:"alert,omitempty"`
	Expr        string            `yaml:"expr"`
	For         string            `yaml:"for,omitempty"`
	Labels      map[string]string `yaml:"labels,omitempty"`
	Annotations map[string]string `yaml:"annotations,omitempty"`
}

func (f ruleFile) rules() (all []rule) {
	for _, g := range f.Groups {
		all = append(all, g.Rules...)
	}
	return all
}

func readShipped(t *testing.T, path string) []byte {
	content, err := os.ReadFile(filepath.Join(harness.Root(), path))
	harness.Must(t, err)
	return content
}

func shippedRules(t *testing.T, name string) (f ruleFile) {
	harness.Must(t, yaml.Unmarshal(readShipped(t, "deploy/prometheus/"+name), &f))
	return f
}

// chartRules returns the PrometheusRule of the release kaasd in the namespace prod.
func chartRules(t *testing.T, serviceMonitor bool) ruleFile {
	out, err := harness.Command(harness.Cache("kubernetes", "bin", "helm"), "template", "kaasd",
		filepath.Join(harness.Root(), "deploy", "helm", "kaasd"), "--namespace", "prod", "--show-only", "templates/monitoring.yaml",
		"--set", fmt.Sprint("prometheusRule.enabled=true,serviceMonitor.enabled=", serviceMonitor)).Output()
	harness.Must(t, err)
	for documents := yaml.NewDecoder(bytes.NewReader(out)); ; {
		var resource struct {
			Kind string
			Spec ruleFile
		}
		harness.Must(t, documents.Decode(&resource))
		if resource.Kind == "PrometheusRule" {
			return resource.Spec
		}
	}
}

func writeYAML(t *testing.T, value any) string {
	content, err := yaml.Marshal(value)
	harness.Must(t, err)
	path := filepath.Join(t.TempDir(), "file.yaml")
	harness.Must(t, os.WriteFile(path, content, 0o600))
	return path
}

// evaluate runs the rules and the checks over the recording in both products.
func (r *recording) evaluate(rules ruleFile, checks []check) {
	used := map[string]bool{}
	note := func(expr string) {
		for _, word := range regexp.MustCompile(`\w+`).FindAllString(expr, -1) {
			used[word] = true
		}
	}
	for _, each := range rules.rules() {
		note(each.Expr)
	}
	for _, c := range checks {
		note(c.expr)
	}
	maps.DeleteFunc(r.samples, func(series string, _ map[int]float64) bool { return !used[nameOf(series)] })
	r.evaluateInPrometheus(rules, checks)
	r.evaluateInVictoriaMetrics(rules, checks)
}

func formatValue(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

func (r *recording) evaluateInPrometheus(rules ruleFile, checks []check) {
	type object = map[string]any
	var input, tests []object
	for series, samples := range r.samples {
		values := make([]string, r.minutes)
		for minute := range values {
			_, existed := samples[minute-1]
			switch value, exists := samples[minute]; {
			case exists:
				values[minute] = formatValue(value)
			case existed:
				values[minute] = "stale"
			default:
				values[minute] = "_"
			}
		}
		input = append(input, object{"series": series, "values": strings.Join(values, " ")})
	}
	for _, c := range checks {
		tests = append(tests, object{"expr": c.expr, "eval_time": fmt.Sprint(c.minute, "m", checkDelay)})
	}
	// promtool evaluates the rules up to the last check.
	file := writeYAML(r.t, object{
		"rule_files": []string{writeYAML(r.t, rules)}, "evaluation_interval": "1m",
		"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": tests}},
	})
	if out, err := harness.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		r.t.Errorf("Prometheus: %v\n%s", err, out)
	}
}

// victoriaMetrics is a server in which minute 0 of a recording is at start.
type victoriaMetrics struct {
	t       *testing.T
	address string
	start   time.Time
	samples int // written so far
}

func (v *victoriaMetrics) time(minute int) time.Time {
	return v.start.Add(time.Duration(minute) * time.Minute)
}

func (v *victoriaMetrics) post(path string, body []byte) {
	resp, err := http.Post("http://"+v.address+path, "text/plain", bytes.NewReader(body))
	harness.Must(v.t, err)
	harness.Must(v.t, resp.Body.Close())
	if resp.StatusCode >= http.StatusMultipleChoices {
		v.t.Fatalf("POST %s: %s", path, resp.Status)
	}
}

// awaitSamples returns when queries see n more samples. The server stores them in the background.
func (v *victoriaMetrics) awaitSamples(n int) {
	v.samples += n
	harness.Eventually(v.t, func() error {
		if got := harness.Metrics(v.t, v.address)["vm_rows_added_to_storage_total"]; got < float64(v.samples) {
			return fmt.Errorf("got %v samples, want %d", got, v.samples)
		}
		return nil
	})
	v.post("/internal/force_flush", nil)
}

func (v *victoriaMetrics) replay(rules ruleFile, minutes int) {
	server := "http://" + v.address
	out := harness.Run(v.t, harness.Command("vmalert", "-rule", writeYAML(v.t, rules), "-datasource.url", server, "-remoteWrite.url", server,
		"-replay.timeFrom", v.time(0).Format(time.RFC3339), "-replay.timeTo", v.time(minutes).Format(time.RFC3339),
		"-replay.rulesDelay=0", "-replay.disableProgressBar", "-evaluationInterval=1m", "-datasource.queryStep=1m"))
	match := regexp.MustCompile(`(?i)(\d+) samples`).FindStringSubmatch(out)
	if match == nil {
		v.t.Fatalf("vmalert has not counted its samples:\n%s", out)
	}
	n, err := strconv.Atoi(match[1])
	harness.Must(v.t, err)
	v.awaitSamples(n)
}

func (r *recording) evaluateInVictoriaMetrics(rules ruleFile, checks []check) {
	t := r.t
	v := &victoriaMetrics{t: t, address: harness.FreeAddress(), start: time.Now().UTC().Add(-12 * time.Hour).Truncate(time.Hour)}
	server, err := harness.Start(harness.Command("victoria-metrics", "-httpListenAddr", v.address, "-storageDataPath", t.TempDir(),
		"-search.setLookbackToStep", // the import has no markers for series that end, so a last sample would count twice
		"-search.disableCache", "-memory.allowedBytes=64MiB", "-loggerLevel=WARN"))
	harness.Must(t, err)
	defer server.Kill()
	harness.Must(t, server.WaitUntil(func() bool { return harness.IsListening(v.address) }))

	var lines []byte
	count := 0
	for series, samples := range r.samples {
		for _, minute := range slices.Sorted(maps.Keys(samples)) {
			value := samples[minute]
			if isTimestamp(series) && value != 0 {
				value += float64(v.start.Unix())
			}
			lines = fmt.Appendf(lines, "%s %s %d\n", series, formatValue(value), v.time(minute).UnixMilli())
			count++
		}
	}
	v.post("/api/v1/import/prometheus", lines)
	v.awaitSamples(count)

	isAlert := func(each rule) bool { return each.Alert != "" }
	records := slices.DeleteFunc(rules.rules(), isAlert)
	if len(records) > 0 { // alerts read them
		v.replay(ruleFile{[]ruleGroup{{"records", records}}}, r.minutes)
	}
	v.replay(rules, r.minutes)
	for _, c := range checks {
		// The step is how far back a sample counts, because the import has no markers for series that end.
		at := v.time(c.minute).Add(checkDelay).Format(time.RFC3339)
		got, err := harness.Query(v.address, url.Values{"query": {c.expr}, "time": {at}, "step": {"1m"}})
		if err != nil || len(got) > 0 {
			t.Errorf("VictoriaMetrics, minute %d: %s: got [%v] and error %v, want nothing", c.minute, c.expr, got, err)
		}
	}
}
