package internal

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// No single broker exports every metric, so the reference is read from the source. A metric is a call
// whose first two arguments are its name and help text, or a literal with the fields Name and Help.

// metricHelpers are the functions that add a prefix or labels to the metrics that they define.
var metricHelpers = map[string]struct {
	prefix string
	labels []string
}{
	"entityDesc":      {"", []string{"user", "client_id"}},
	"tenantDesc":      {"kaasd_team_", []string{"tenant"}},
	"brokerDesc":      {"kaasd_team_", []string{"tenant", "broker"}},
	"applicationDesc": {"kaasd_team_application_", []string{"tenant", "broker", "user", "application"}},
}

// labelsFromElsewhere are the labels that a metric's definition does not show.
var labelsFromElsewhere = map[string][]string{
	"kaasd_FILE_reloads_total":                          {"trigger", "result"},
	"kaasd_backup_last_success_timestamp_seconds":       {"kind"},
	"kaasd_build_info":                                  {"version", "revision", "branch", "goversion", "goos", "goarch", "tags"},
	"kaasd_cluster_coordinator_shards":                  {"coordinator", "state"},
	"kaasd_cluster_differing_brokers":                   {"subject"},
	"kaasd_cluster_metadata_errors_total":               {"operation"},
	"kaasd_oauth_last_refresh_successful":               {"listener"},
	"kaasd_oauth_signing_keys":                          {"listener"},
	"kaasd_tls_certificate_not_after_timestamp_seconds": {"file"},
}

// metricSections are in the order of the page. A metric is in the first whose pattern follows "kaasd_" in its name.
var metricSections = []struct{ heading, pattern string }{
	{"Client usage", `client_|user_`},
	{"Quotas", `quota_|ip_|kafka_server_`},
	{"Tenants", `tenant_|budget_`},
	{"Groups and transactions", `group_|transaction|last_stable_`},
	{"Topics and storage", `topics|partitions|received_|sent_|disk_|log_|storage_|total_retention_|backup_`},
	{"Security and reloads", `authentications_|oauth_|tls_|credentials_|delegation_|tenants_file_|FILE_`},
	{"Cluster", `cluster_`},
	{"kaasd tenant metrics", `team_`},
	{"kaasd-sync", `sync_`},
	{"Process, connections and requests", ``},
}

var metricName = regexp.MustCompile(`^(kaasd|kafka_server)_\w+$`)

type metricDefinition struct {
	help      string
	labels    []string
	histogram bool
}

// metricScanner finds the metrics in Go files.
type metricScanner struct {
	metrics    map[string]metricDefinition
	labelLists map[string][]string // by the name of their variable
	reloaded   []string            // the names that stand for FILE
}

func scanMetrics(t *testing.T) *metricScanner {
	var files []*ast.File
	for _, name := range filesUnder(t, "internal") {
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text := readText(t, name)
		if !strings.Contains(text, `"kaasd_`) && !strings.Contains(text, `"_reloads_total"`) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	s := &metricScanner{metrics: map[string]metricDefinition{}, labelLists: map[string][]string{}}
	for _, visit := range []func(ast.Node){s.findLabelList, s.findCall, s.findOptions} {
		for _, file := range files {
			for node := range ast.Preorder(file) {
				visit(node)
			}
		}
	}
	slices.Sort(s.reloaded)
	return s
}

// stringOf returns the value of a string expression, or "". The variables of watch.NewMetrics become FILE.
func stringOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // empty for a number
		return text
	case *ast.BinaryExpr:
		return stringOf(e.X) + stringOf(e.Y)
	case *ast.Ident:
		return map[string]string{"prefix": "kaasd_FILE", "what": "FILE"}[e.Name]
	}
	return ""
}

func (s *metricScanner) labelsOf(arguments ...ast.Expr) (labels []string) {
	for _, argument := range arguments {
		switch e := argument.(type) {
		case *ast.Ident:
			labels = append(labels, s.labelLists[e.Name]...)
		case *ast.CompositeLit:
			labels = append(labels, s.labelsOf(e.Elts...)...)
		case *ast.BasicLit:
			if e.Kind == token.STRING {
				labels = append(labels, stringOf(e))
			}
		}
	}
	return labels
}

func (s *metricScanner) findLabelList(node ast.Node) {
	if spec, ok := node.(*ast.ValueSpec); ok && strings.HasSuffix(spec.Names[0].Name, "Labels") {
		s.labelLists[spec.Names[0].Name] = s.labelsOf(spec.Values...)
	}
}

func (s *metricScanner) findCall(node ast.Node) {
	call, ok := node.(*ast.CallExpr)
	if !ok || len(call.Args) < 2 {
		return
	}
	function := ""
	switch f := call.Fun.(type) {
	case *ast.Ident:
		function = f.Name
	case *ast.SelectorExpr:
		function = f.Sel.Name
	}
	if file, ok := strings.CutPrefix(stringOf(call.Args[1]), "kaasd_"); ok && function == "NewMetrics" {
		s.reloaded = append(s.reloaded, file)
		return
	}
	helper := metricHelpers[function]
	name, help := stringOf(call.Args[0]), stringOf(call.Args[1])
	labels := slices.Concat(helper.labels, s.labelsOf(call.Args[2:]...))
	s.add(helper.prefix+name, metricDefinition{help, labels, strings.HasPrefix(function, "Histogram")})
}

func (s *metricScanner) findOptions(node ast.Node) {
	options, ok := node.(*ast.CompositeLit)
	if !ok {
		return
	}
	fields := map[string]string{}
	for _, element := range options.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok {
			fields[fmt.Sprint(field.Key)] = stringOf(field.Value)
		}
	}
	s.add(fields["Name"], metricDefinition{help: fields["Help"]})
}

func (s *metricScanner) add(name string, m metricDefinition) {
	if !metricName.MatchString(name) || m.help == "" {
		return
	}
	m.labels = append(m.labels, labelsFromElsewhere[name]...)
	m.histogram = m.histogram || name == "kaasd_quota_throttle_seconds" // its Desc has no type
	s.metrics[name] = m
}

func metricsReference(t *testing.T) string {
	s := scanMetrics(t)
	var b strings.Builder
	for _, section := range metricSections {
		fmt.Fprintf(&b, "\n## %s\n\n", section.heading)
		pattern := regexp.MustCompile(`^(` + section.pattern + `)`)
		if pattern.MatchString("FILE_") && section.pattern != "" {
			fmt.Fprintf(&b, "FILE stands for `%s`.\n\n", strings.Join(s.reloaded, "`, `"))
		}
		for _, name := range slices.Sorted(maps.Keys(s.metrics)) {
			if !pattern.MatchString(strings.TrimPrefix(name, "kaasd_")) {
				continue
			}
			m := s.metrics[name]
			delete(s.metrics, name)
			if len(m.labels) > 0 {
				name += "{" + strings.Join(m.labels, ",") + "}"
			}
			kind := ""
			if m.histogram {
				kind = " (histogram)"
			}
			fmt.Fprintf(&b, "- `%s`%s: %s\n", name, kind, m.help)
		}
	}
	return b.String()
}

// The golden files of the integration tests have the metrics of running brokers.
func TestMetricsReferenceMatchesScrapes(t *testing.T) {
	s := scanMetrics(t)
	reloadMetric := regexp.MustCompile(`^kaasd_(` + strings.Join(s.reloaded, "|") + `)_(reloads_|last_reload_)`)
	family := regexp.MustCompile(`(?m)^(\w+)(?: (counter|gauge|histogram) (.*))?$`)
	checked := 0
	for _, file := range filesUnder(t, "test/integration/testdata") {
		if !strings.Contains(file, "/metrics") || strings.HasSuffix(file, "-start.txt") {
			continue
		}
		for _, match := range family.FindAllStringSubmatch(readText(t, file), -1) {
			checked++
			name, kind, labels := reloadMetric.ReplaceAllString(match[1], "kaasd_FILE_$2"), match[2], match[3]
			m, ok := s.metrics[name]
			got := strings.Join(slices.Sorted(slices.Values(m.labels)), ",")
			switch {
			case !ok:
				t.Errorf("%s: found no definition of %s", file, name)
			case kind != "" && (got != labels || m.histogram != (kind == "histogram")):
				t.Errorf("%s: got the labels %q and histogram=%t, want a %s with %q", name, got, m.histogram, kind, labels)
			}
		}
	}
	if checked == 0 {
		t.Error("found no golden files")
	}
}
