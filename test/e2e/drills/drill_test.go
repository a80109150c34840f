//go:build e2e && linux

package drills

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/slowdisk"
	"kaasd/test/soak"
)

const (
	// phaseMinutes exceeds the windows and durations of the rules, except for trends.
	phaseMinutes = 40
	// deadline is the minute of an incident at which its alerts must fire. It leaves one of the five
	// minutes that the manual promises to an evaluation that comes just before the scrape.
	deadline = 4
	// sustainedDeadline is the deadline of an alert that waits for five minutes.
	sustainedDeadline = 7
)

// drill is two releases and their recording. Its own methods and fields of a release are those of prod.
type drill struct {
	*release
	t       *testing.T
	staging *release
	recording
	rules  ruleFile
	checks []check
	disk   *slowdisk.Disk // of prod, if an incident needs a modeled one
	pods   int            // that have had an address
}

// newDrill returns a drill whose releases are not running yet.
func newDrill(t *testing.T, clustered bool) *drill {
	if clustered {
		soak.Only(t)
	}
	return &drill{
		release: newRelease(t, clustered), t: t, staging: newRelease(t, false), rules: chartRules(t, true),
		recording: recording{t: t, samples: map[string]map[int]float64{}},
	}
}

// begin starts both releases, and with teams also an exporter for each.
func (d *drill) begin(teams bool) {
	for namespace, r := range map[string]*release{"prod": d.release, "staging": d.staging} {
		r.run()
		r.write(100)
		for _, b := range r.brokers {
			d.addTarget(b.HTTP, "kaasd", namespace, "kaasd-headless")
		}
		if teams {
			address := harness.FreeAddress()
			r.export(address)
			d.addTarget(address, "kaasd-team", namespace, "shop-metrics")
		}
	}
	if teams {
		d.rules.Groups = append(d.rules.Groups, shippedRules(d.t, "kaasd-team-rules.yaml").Groups...)
	}
}

func (d *drill) addTarget(address, job, namespace, service string) {
	d.pods++
	labels := fmt.Sprintf(`job=%q,namespace=%q,service=%q,instance="10.0.0.%[4]d:9404",pod="pod-%[4]d",container="kaasd",endpoint="http"`,
		job, namespace, service, d.pods)
	d.targets = append(d.targets, &target{address: address, labels: labels})
}

// deletePod takes a broker's target out of service discovery.
func (d *drill) deletePod(b *harness.Broker) {
	for _, g := range d.targets {
		g.gone = g.gone || g.address == b.HTTP
	}
}

// createPod gives a broker of prod a target with a new address.
func (d *drill) createPod(b *harness.Broker) { d.addTarget(b.HTTP, "kaasd", "prod", "kaasd-headless") }

// finish evaluates the rules and all checks. It first stops the clients, which would only take CPU time.
func (d *drill) finish() {
	for _, stop := range d.loads {
		stop()
	}
	d.evaluate(d.rules, d.checks)
}

// wantNone checks that a query returns nothing at a minute, and wantSome that it returns something.
func (d *drill) wantNone(minute int, expr string) { d.checks = append(d.checks, check{minute, expr}) }
func (d *drill) wantSome(minute int, expr string) { d.wantNone(minute, "absent(count("+expr+"))") }

// wantOnly checks that no other alerts than these have fired so far. The trend of the machine's own
// disk is no part of a drill.
func (d *drill) wantOnly(alerts ...string) {
	names := []string{"KaasdDiskFilling"}
	for _, alert := range alerts {
		names = append(names, nameOf(alert))
	}
	for _, others := range []string{fmt.Sprintf("alertname!~%q", strings.Join(names, "|")), `alertname!="KaasdDiskFilling",namespace!="prod"`} {
		d.wantNone(d.now(), fmt.Sprintf(`count_over_time(ALERTS{alertstate="firing",%s}[%dm])`, others, d.minutes))
	}
}

var (
	namedLabel  = regexp.MustCompile(`{{ \$labels\.(\w+) }}`)
	conditional = regexp.MustCompile(`(?s){{ if .*{{ end }}`)
)

// firing returns the selector of an alert, which may have label matchers. It also requires the labels
// that the alert's texts name, except under a condition.
func (d *drill) firing(alert string) string {
	name, own, _ := strings.Cut(strings.TrimSuffix(alert, "}"), "{")
	matchers := fmt.Sprintf(`alertname=%q,alertstate="firing",namespace="prod"`, name)
	for _, r := range d.rules.rules() {
		if r.Alert == name {
			texts := conditional.ReplaceAllString(r.Annotations["summary"], "") + r.Annotations["description"]
			for _, match := range namedLabel.FindAllStringSubmatch(texts, -1) {
				matchers += "," + match[1] + `!=""`
			}
		}
	}
	return "ALERTS{" + strings.TrimSuffix(matchers+","+own, ",") + "}"
}

// place says where an incident can happen.
type place int

const (
	anywhere place = iota
	singleNode
	cluster
)

// incident is a row of the table. An alert is its name, which label matchers in braces may follow.
type incident struct {
	name  string
	place place

	configure func(*drill)                 // runs before the brokers start; may be nil
	prepare   func(*drill)                 // runs before the healthy phase; may be nil
	cause     func(*drill) (remedy func()) // the remedy is the runbook's; nil if the incident is over at once
	symptoms  symptoms                     // none if cause and remedy return only once they have had their effect

	fires     []string // from the deadline until the remedy, or at the deadline if there is none
	within    int      // replaces the deadline
	sustained []string // from sustainedDeadline until the remedy, and only one of each
	later     []string // before the remedy
	may       []string
	panels    map[string]string // by title, a comparison that the panel's query passes at the deadline
}

func (in incident) run(t *testing.T, clustered bool) {
	d := newDrill(t, clustered)
	alerts := slices.Concat(in.fires, in.sustained, in.later, in.may)
	if in.configure != nil {
		in.configure(d)
	}
	d.begin(slices.ContainsFunc(alerts, func(alert string) bool { return strings.HasPrefix(alert, "KaasdTeam") }))
	if in.prepare != nil {
		in.prepare(d)
	}
	healthy := in.symptoms.and(unsettled).absent
	d.hold(phaseMinutes, healthy)
	d.wantOnly()

	due := d.now() + cmp.Or(in.within, deadline)
	sustainedDue := d.now() + sustainedDeadline
	remedy := in.cause(d)
	d.hold(phaseMinutes, func(p phase) error {
		if in.place == cluster {
			return in.symptoms.present(p)
		}
		return errors.Join(in.symptoms.present(p), unsettled.absent(p))
	})
	for _, alert := range in.fires {
		d.wantSome(due, d.firing(alert))
	}
	for _, alert := range in.sustained {
		for _, minute := range []int{sustainedDue, d.now()} {
			d.wantSome(minute, d.firing(alert))
			d.wantNone(minute, fmt.Sprintf(`count(ALERTS{alertname=%q,alertstate="firing"}) > 1`, nameOf(alert)))
		}
	}
	for title, comparison := range in.panels {
		d.wantSome(due, "("+d.panel(title)+") "+comparison)
	}
	if remedy != nil {
		for _, alert := range slices.Concat(in.fires, in.later) {
			d.wantSome(d.now(), d.firing(alert))
		}
		remedy()
		d.hold(phaseMinutes, healthy)
	}
	d.wantNone(d.now(), `ALERTS{alertname!="KaasdDiskFilling"}`)
	d.wantOnly(alerts...)
	d.finish()
}

// inBothPlaces runs a test on a single node and in a cluster, as far as p allows.
func inBothPlaces(t *testing.T, p place, test func(t *testing.T, clustered bool)) {
	for name, each := range map[string]place{"single": singleNode, "cluster": cluster} {
		if p == anywhere || p == each {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, each == cluster)
			})
		}
	}
}

func allIncidents() []incident {
	return slices.Concat(brokerIncidents, credentialsIncidents, storageIncidents, tenantIncidents, clusterIncidents)
}

func TestIncidents(t *testing.T) {
	t.Parallel()
	for _, in := range allIncidents() {
		t.Run(in.name, func(t *testing.T) {
			t.Parallel()
			inBothPlaces(t, in.place, in.run)
		})
	}
}

func TestEachCriticalAlertHasADrill(t *testing.T) {
	drilled := map[string]bool{}
	for _, in := range allIncidents() {
		for _, alert := range slices.Concat(in.fires, in.sustained, in.later) {
			drilled[nameOf(alert)] = true
		}
	}
	for _, r := range slices.Concat(shippedRules(t, "kaasd-rules.yaml").rules(), shippedRules(t, "kaasd-team-rules.yaml").rules()) {
		switch {
		case r.Alert == "" || drilled[r.Alert]:
		case r.Labels["severity"] == "critical":
			t.Errorf("%s has no drill", r.Alert)
		default:
			t.Logf("%s has no drill", r.Alert)
		}
	}
}
