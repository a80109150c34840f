//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"kaasd/test/harness"
	"kaasd/test/soak"
)

// guideShell stands in for the second terminal. It skips Kafka's tools, and replaces
// htpasswd, which few machines have. Its arguments are the command of kafka-configs.sh.
const guideShell = `set -euo pipefail
stop() { if [ -n "${broker:-}" ]; then kill "$broker"; wait "$broker"; broker=; fi; }
trap stop EXIT
kaasd() {
  if [ "$1" = init ]; then unset KAASD_LISTENERS; "$BINARY" init --listen "$listen" "${@:2}"; return; fi
  if [ "$1" != start ]; then "$BINARY" "$@"; return; fi
  if [ $# = 1 ]; then export KAASD_LISTENERS=PLAINTEXT://$listen; fi
  stop
  : >broker.log
  "$BINARY" "$@" --log-disk-reserve 0 >>broker.log 2>&1 &
  broker=$!
  until grep -q 'kaasd ready' broker.log; do kill -0 "$broker" || { cat broker.log; return 1; }; sleep 0.05; done
}
cp() { stop; command cp "$@"; }
configCommand=("$@")
kafka-configs.sh() { :; }
kafka-producer-perf-test.sh() { :; }
htpasswd() { perl -nle 'print "prometheus:", crypt($_, q($2b$04$abcdefghijklmnopqrstuu))'; }
`

// These replace the stand-ins of guideShell.
const (
	realKafkaConfigs = `kafka-configs.sh() { "${configCommand[@]}" "$@"; }` + "\n"
	realKafkaTools   = realKafkaConfigs +
		`kafka-producer-perf-test.sh() { "${configCommand[@]/%ConfigCommand/ProducerPerformance}" "$@"; }` + "\n"
)

// existingBroker runs a broker without an authorizer. After each later command, its present client must work,
// and another login must not be able to change a quota. At the end, the team must work too, and that client
// must not reach its topic.
const existingBroker = `kaasd user add admin --generate --file credentials.json --client-format java --client-address SASL_PLAINTEXT://localhost:9093
kaasd user add billing --generate --file credentials.json --client-format java --client-address SASL_PLAINTEXT://localhost:9093
echo '{version: 2, tenants: [{name: shop, namespace: true}]}' >tenants.yaml
cat >kaasd.yaml <<EOF
data.dir: data
listeners: PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093
credentials.file: credentials.json
EOF
eval "plain_$(declare -f kaasd)"
kaasd() {
  plain_kaasd "$@"
  echo present client | kcat -b localhost:9092 -P -t orders -p 0 -X enable.idempotence=true -X message.timeout.ms=60000
  "$BINARY" topic consume orders --group billing --bootstrap-server localhost:9092 | grep -c 'present client' | sed 's/^/records: /'
  if "$BINARY" quota set --user billing produce=1GiB --command-config billing.properties; then exit 1; fi
  if [ "$1" = user ]; then
    "$BINARY" topic create orders --command-config shop.properties
    "$BINARY" topic list --command-config admin.properties
    "$BINARY" topic consume shop.orders --bootstrap-server localhost:9092 || echo kept out
  fi
}
kaasd start kaasd.yaml
`

// steadyRate matches the report of Kafka's load generator under 1 MiB/s. Only the soak has an idle
// machine, on which it reaches the limit. The mean includes the burst.
func steadyRate() string {
	if soak.On {
		return `records sent.*\n.*\(0\.9[789] MB/sec\).*\n.*records sent`
	}
	return `(?m)^16384 records sent.*\((0\.\d\d|1\.0\d) MB/sec\)`
}

// TestGuides runs the shell blocks of each guide in order, on free loopback ports.
func TestGuides(t *testing.T) {
	t.Parallel()
	const defaults = "export KAASD_LISTENERS=PLAINTEXT://localhost:9092 KAASD_BOOTSTRAP_SERVER=localhost:9092\n"
	const shared = "kaasd init\nkaasd start kaasd.yaml\nkaasd profile save admin --command-config admin.properties\n"
	const checkout = `\{client_id="",quota="produce",user="shop.checkout"\} [1-9]`
	const shop = "kaasd tenant create shop --namespace --profile admin\nkaasd profile save shop --command-config shop.properties\n" +
		"kaasd topic create orders --profile shop\n"
	const webAndAds = "kaasd tenant create web --namespace --profile admin\n" +
		"kaasd tenant create ads --namespace --self-service --profile admin\n"
	const twoBillings = "kaasd user add shop.billing --generate --profile shop\nkaasd user add billing --generate --file credentials.json\n"
	const click = "echo click | kaasd topic produce events --command-config web.properties\n"
	const events = "kaasd topic create events --command-config web.properties\n" + click
	// The next command must not overtake the reload of an edited file.
	const restartAfterEdits = `sed() { command sed "$@"; kaasd start kaasd.yaml; }` + "\n"
	blocks := regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	command := regexp.MustCompile(`(?m)^(kaasd|openssl|cat|curl|echo|\./certificate\.sh) `)
	longRun := regexp.MustCompile(`--duration 1[25]s`)
	// TestResticBackupOutlivesTheDisk and the package docker run these blocks.
	elsewhere := regexp.MustCompile(`\b(restic|rclone|sudo) |/mnt/backups`)
	shellOf := func(page string) (script string) {
		for _, block := range blocks.FindAllStringSubmatch(readGuide(t, page), -1) {
			if block[1] == "sh" {
				script += block[2]
			}
		}
		return script
	}
	for _, guide := range []struct {
		page, setup string // "page#Heading" selects one section
		want        []string
	}{
		{"getting-started", realKafkaTools, []string{
			`(?s)created tenant shop.*\norders +1 .*\nshop\.orders +1 .*\nproduce +\S+ \S+ +10 MiB/s`,
			`added shop\.checkout`, `produced 1 record to orders`, `(?m)^hello$`,
			`producer_byte_rate +none +-> 1 MiB/s`, `produced .* throttled for`,
			`shop\.checkout .* throttled \d+% by a produce quota`, `produce +1 MiB/s +user +override`,
			`limit_bytes_per_second` + checkout, `bytes_total` + checkout,
			`throttled_requests_total` + checkout, `throttle_seconds_total` + checkout,
			`kaasd_group_lag\{group="shop.billing",topic="shop.orders"\} [1-9]`, `orders +0 +5000 +\d+ +[1-9]`, `orders +0 +5000 +0\n`,
			`user-principal 'shop.checkout' are producer_byte_rate=1048576.0`,
			`Completed updating config for user ANONYMOUS`, steadyRate(),
		}},
		{"security", "cat " + harness.Root() + "/deploy/tls/certificate.sh >certificate.sh; chmod +x certificate.sh\n", []string{
			`wrote shared/admin\.properties`, `created topic orders`,
			`SCRAM over TLS`, `added 3 ACLs`, `(?m)^hello$`, `kaasd_quota_entity.*user="billing"`,
			`notAfter=`, `transactional-id +search\. +prefixed +all`,
		}},
		{"tenants#Give a team its share", restartAfterEdits, []string{
			`shop\.properties`, `tenant shop, on 1 broker`, `client-id-prefix checkout-`, `shop\. +20MiB`,
			`removed shop from`, `delete +topic +shop.invoices`, `deleted tenant shop`, `shop.reader +restricted`,
		}},
		{"security#Changing a password", shared + shop + twoBillings, []string{
			`shop.billing2 +member +0`, `removed shop.billing `, `tenant shop remains`,
			`added billing2`, `"matched": ?0`, `removed billing from`,
		}},
		{"tenants#Give a team its own Kafka", shared + webAndAds, []string{
			`(?m)^click$`, `ads\.events`, `web\.events`, `imported by tenant ads`,
		}},
		{"security#Name the authorizer", existingBroker, []string{
			`(?s)(records: 1\n.*CLUSTER_AUTHORIZATION_FAILED.*){6}`,
		}},
		{"tenants#Add tenants to an existing broker", existingBroker + shellOf("security#Name the authorizer"), []string{
			`(?s)(records: 1\n.*){9}`, `added shop `, `(?m)^shop\.orders `, `TOPIC_AUTHORIZATION_FAILED.*\nkept out`,
		}},
		{"reference/tenants#Without the file or a namespace", shared + webAndAds + events, []string{`(?m)^click$`}},
		{"tenants#Limit what a tenant holds", shared + shop, []string{
			`shop +max_groups +\S+ +500`, `shop +total_retention +\S+ +100GiB`, `shop +max_storage +\S+ +200GiB`,
			`exempt from .*retention\.bytes=-1`, `SIZE\nledger +1 +1 +0 B`, `retention\.ms .*86400000`,
		}},
		{"policy#Limit a group of clients", "export KAASD_BOOTSTRAP_SERVER=localhost:9092\n", []string{
			`produce +20 MiB/s +pool +policy`, `produced .*\(60\.0 MiB\)`, `kaasd_quota_shared_throttled_seconds_total.*name="analytics"`,
		}},
		{"storage", defaults + "kaasd start\n", []string{
			`created topic clicks`, `produced 3 records to accounts`, `cleanup.policy +compact +topic`,
			`min.compaction.lag.ms +60000 .*topic`, `counts toward the broker's log\.retention\.total\.bytes`,
		}},
		{"backup", defaults + "kaasd start\nkaasd topic create orders\necho a | kaasd topic produce orders\n", []string{
			`backup complete`, `checked 1 topic, 1 partition, 1 record`, `: 0 problems`,
		}},
	} {
		t.Run(guide.page, func(t *testing.T) {
			t.Parallel()
			script := guide.setup
			text := readGuide(t, guide.page)
			if guide.page == "security" { // these sections begin with brokers of their own
				text = strings.Replace(text, readGuide(t, "security#Name the authorizer"), "", 1)
				text = strings.Replace(text, readGuide(t, "security#Changing a password"), "", 1)
			}
			for _, block := range blocks.FindAllStringSubmatch(text, -1) {
				isShell := block[1] != "yaml" && block[1] != "text"
				isRealTool := strings.HasPrefix(block[2], "kafka-") && strings.Contains(guide.setup, realKafkaTools)
				canRun := isRealTool || command.MatchString(block[2])
				if isShell && canRun && !elsewhere.MatchString(block[2]) {
					script += block[2]
				}
			}
			runGuide(t, longRun.ReplaceAllString(script, "--duration 3s"), guide.want...)
		})
	}
}

// dockerShell stands in for Docker, with a directory as the volume. The package docker has a real engine.
const dockerShell = `make() { mkdir -p volume; }
docker() {
  cd volume
  case $1 in
  compose) %s kaasd start --data-dir data ;;
  cp) command cp "${2#kaasd:/srv/kaasd/}" "../$3" ;;
  exec) "${@:3}" ;;
  esac
  cd ..
}
`

// composeUp returns what the README's compose file runs before the broker, in the broker's environment.
func composeUp(t *testing.T) string {
	text, err := os.ReadFile(filepath.Join(harness.Root(), "deploy/compose/compose.yaml"))
	harness.Must(t, err)
	var compose struct {
		Services map[string]struct {
			Command     any
			Environment map[string]string
			DependsOn   map[string]any `yaml:"depends_on"`
		}
	}
	harness.Must(t, yaml.Unmarshal(text, &compose))
	broker := compose.Services["kaasd"]
	var up strings.Builder
	for name, value := range broker.Environment {
		fmt.Fprintf(&up, "export %s=%s\n", name, value)
	}
	for name := range broker.DependsOn {
		fmt.Fprintf(&up, "kaasd %s\n", compose.Services[name].Command)
	}
	return strings.ReplaceAll(up.String(), "/srv/kaasd", ".")
}

// repeatLast repeats a script's last line until a check passes. On a busy machine, one run may stay below its quota.
func repeatLast(script, check string) string {
	lines := strings.Split(strings.TrimSpace(script), "\n")
	return "until " + check + "; do " + lines[len(lines)-1] + "; done\n"
}

func TestThrottleOfREADME(t *testing.T) {
	t.Parallel()
	block := func(text string) string {
		return regexp.MustCompile(`--duration \d+s`).ReplaceAllString(harness.ShellBlock(t, "README.md", text), "--duration 3s")
	}
	walk := block("docker compose")
	if commands := strings.Count(walk, "\n") - strings.Count(walk, "\\\n"); commands > 5 {
		t.Errorf("got %d commands, want at most 5", commands)
	}
	t.Run("compose", func(t *testing.T) {
		t.Parallel()
		setting := regexp.MustCompile("`(KAASD_\\w+): (\\w+)`").FindStringSubmatch(readGuide(t, "README#Throttle a client"))
		if setting == nil {
			t.Fatal("the README names no setting for Kafka's rules")
		}
		metrics := harness.FreeAddress()
		prometheus := harness.RunPrometheus(t, metrics)
		const restart = `docker compose; echo "after a restart: $(kaasd quota describe --command-config admin.properties)"` + "\n"
		script := "export KAASD_HTTP_LISTEN=" + metrics + "\n" + realKafkaConfigs + fmt.Sprintf(dockerShell, composeUp(t)) + walk +
			repeatLast(walk, fmt.Sprintf("curl -s %s/api/v1/query --data-urlencode 'query=%s > 0' | grep alice",
				prometheus.Address, harness.GraphOfREADME(t))) +
			restart + "export " + setting[1] + "=" + setting[2] + "\n" + walk + restart
		runGuide(t, script, `"quota":"produce","user":"alice"`,
			`(?s)after a restart: [^\n]*\n[^\n]*was added before.*after a restart: [^\n]*\n[^\n]*alice +1 MiB/s`)
	})
	t.Run("without Docker", func(t *testing.T) {
		t.Parallel()
		configs := regexp.MustCompile(`kafka-configs.sh .*\\\n.*\n`).FindString(walk)
		produce, read, _ := strings.Cut(block("localhost:9404/metrics"), "\n")
		throttled := repeatLast(produce, strings.TrimSpace(read)+" | grep -v ' 0$'")
		runGuide(t, realKafkaConfigs+block("kaasd user add admin")+configs+throttled,
			`(?m)^kaasd_quota_entity_throttle_seconds_total\{.*user="alice"\} [0.]*[1-9]`)
	})
}

// The README's second section goes on with the broker of the first, in a container or without one.
func TestQuotaLifeOfREADME(t *testing.T) {
	t.Parallel()
	life := strings.ReplaceAll(harness.ShellBlock(t, "README.md", "kaasd user add billing"), "--duration 12s", "--duration 3s")
	if commands := strings.Count(life, "\n"); commands > 6 {
		t.Errorf("got %d commands, want at most 6", commands)
	}
	produce := regexp.MustCompile(`kaasd perf produce .*`).FindString(life)
	why := regexp.MustCompile("`(kaasd tenant describe .*?)`").FindStringSubmatch(readGuide(t, "README#See whom a quota would have throttled"))
	if why == nil {
		t.Fatal("the README does not say how to ask why an application is slow")
	}
	afterwards := "until " + why[1] + " | grep 'throttled .* by'; do " + produce + "; done\n"
	withoutDocker := harness.ShellBlock(t, "README.md", "kaasd user add admin")
	inDocker := strings.NewReplacer("kaasd ", "docker exec kaasd kaasd ")
	for name, script := range map[string]string{
		"without Docker": withoutDocker + life + regexp.MustCompile(`kaasd start .*\n`).FindString(withoutDocker) + afterwards,
		"compose": fmt.Sprintf(dockerShell, composeUp(t)) + "make; docker compose\n" +
			inDocker.Replace(life+"docker compose\n"+afterwards),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runGuide(t, script, `forecast: would have throttled on 1 of . days?.*; \S+ .iB/s would have fitted`,
				`none -> 1 MiB/s\n +forecast: `, `user billing +produce +1 MiB/s +enforce +\S+ \S+ +(fits|close)`,
				`1 MiB/s -> 200 KiB/s +\(for 1h, until .*; then 1 MiB/s, from the credentials file\)`,
				`throttled \d+% by a produce quota of 200 KiB/s`)
		})
	}
}

// Kafka's tool must set the same quotas as the page's kaasd commands, which TestQuotaTutorialOutput
// in cmd/kaasd runs. They must outlast a restart, and throttle Kafka's load generator.
func TestQuotaTutorialWithKafkasTools(t *testing.T) {
	t.Parallel()
	page := readGuide(t, "quotas#Which quota applies")
	find := func(pattern string) (text string) {
		for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(page, -1) {
			text += match[1]
		}
		if text == "" {
			t.Fatalf("the page has no match for %s", pattern)
		}
		return text
	}
	// With small batches, a producer on a busy machine is too slow to use up the burst.
	const loadgen = `cat >alice.properties <<END
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
  username="alice" password="$(cat alice.password)";
END
kafka-producer-perf-test.sh --topic orders --num-records 16384 --record-size 1024 --throughput -1 \
  --producer.config alice.properties \
  --producer-props bootstrap.servers=localhost:9095 client.id=loadgen batch.size=524288 linger.ms=1000
`
	restart := find(`^\$ (kaasd start .*\n)`)
	script := realKafkaTools + "export KAASD_BOOTSTRAP_SERVER=localhost:9092\n" +
		find(`^\$ ((\(umask|kaasd user add|kaasd start) .*\n)`) + find("^(kafka-configs.sh [^`]*)") +
		restart + find(`^\$ (kaasd quota resolve .*\n)`) + "kaasd quota describe\n" + loadgen +
		"kaasd quota top --once\ncurl -s localhost:9404/metrics | grep kaasd_quota_entity\n"
	runGuide(t, script,
		`(?s)default config for users.*for client loadgen`,
		regexp.QuoteMeta(find("^\\$ kaasd quota resolve .*\n([^`]*)")),
		`(?m)^produce +alice +loadgen +1 MiB/s `,
		// The 6 MiB beyond the burst take six seconds, less one for the last request.
		`(?m)^16384 records sent.*\(([0-2]\.\d\d|3\.[01]\d|3\.20) MB/sec\)`,
		`(?m)^kaasd_quota_entity_throttle_seconds_total\{client_id="loadgen",quota="produce",user="alice"\} ([1-6]|[0-6]\.\d+)$`)
}

// runGuide runs a script in guideShell, on free loopback ports. Its output must match each pattern.
func runGuide(t *testing.T, script string, patterns ...string) {
	script = "export KAASD_HTTP_LISTEN=localhost:9404\nlisten=localhost:9092\n" + script
	for _, port := range []string{":9092", ":9093", ":9094", ":9095", ":9404"} {
		address := harness.FreeAddress()
		script = strings.NewReplacer("localhost"+port, address, "//"+port, "//"+address).Replace(script)
	}
	cmd := harness.Command("bash", append([]string{"-c", guideShell + script, "guide"}, harness.Tool("ConfigCommand").Args...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(cmd.Env, "BINARY="+harness.Binary(t), "XDG_CONFIG_HOME="+t.TempDir())
	out := harness.Run(t, cmd)
	for _, want := range patterns {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no match for %s in:\n%s", want, out)
		}
	}
}

// readGuide returns the README or a page of the docs, or the section whose heading follows "#".
func readGuide(t *testing.T, name string) string {
	name, heading, hasHeading := strings.Cut(name, "#")
	if name != "README" {
		name = filepath.Join("docs", name)
	}
	page, err := os.ReadFile(filepath.Join(harness.Root(), name+".md"))
	harness.Must(t, err)
	if !hasHeading {
		return string(page)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}
