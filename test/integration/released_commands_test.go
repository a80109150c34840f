package integration

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kaasd/test/released"
)

// These are command lines, in the order in which they run. A release skips those whose
// command or flags it lacks. $DIR holds the files of probeFiles, and $CLOSED never responds.
const (
	offlineCommands = `
version
version --unknown
version unexpected
config show
config validate
config validate $DIR/invalid
config validate $DIR/missing
config validate --node-id many
config env
config init
start --listeners PLAINTEXT://$CLOSED --http-listen $CLOSED --data-dir :memory:
start --listeners PLAINTEXT://$CLOSED --http-listen $CLOSED --config $DIR/invalid
start --listeners PLAINTEXT://$CLOSED --http-listen $CLOSED --quota-model none
credentials schema
credentials validate $DIR/credentials.json
credentials validate $DIR/warnings.json
credentials validate $DIR/invalid
user add bob --file $DIR/new.json --generate --produce 1MiB --fetch 2MiB --request 50
user add bob --file $DIR/new.json --generate
user add robot --file $DIR/new.json --service-account apps/robot
user set bob --file $DIR/new.json --password-stdin --produce 3MiB
user set nobody --file $DIR/new.json --generate
user list --file $DIR/new.json
user list --file $DIR/credentials.json
user list --file $DIR/invalid
user remove bob --file $DIR/new.json
user remove bob --file $DIR/new.json --yes
quota validate $DIR/policy.yaml --quota-model kafka
quota validate $DIR/invalid
quota set --user alice produce=fast --bootstrap-server $CLOSED
quota import $DIR/invalid --yes --bootstrap-server $CLOSED
quota describe --bootstrap-server $CLOSED
quota top --http http://$CLOSED
health --http http://$CLOSED
reload --http http://$CLOSED
storage verify $DIR/missing
storage mark-restored $DIR/missing
init $DIR/shared
init $DIR/shared --super-user root
init $DIR/other --listen nowhere
profile list
profile describe missing
profile save closed
tenant list
tenant apply $DIR/invalid
group reset idle --from-file $DIR/invalid --yes
wire Metadata
wire Metadata --schema
wire Unknown`

	// changingCommands run once on each broker.
	changingCommands = `
health
health --kafka
reload
quota set --user dave produce=1MiB fetch=2MiB --dry-run
quota set --user dave produce=1MiB fetch=2MiB
quota set --user dave --client-id app request=50 mutation=5
quota set --client-default fetch=50MiB
quota set --ip 192.0.2.1 connection=5
quota set --ip-default connection=1000
quota set --user-default request=1000
quota describe
quota describe --user dave --all-levels
quota describe --broker all
quota export
quota import $DIR/quotas.txt --dry-run
quota import $DIR/quotas.txt
quota import $DIR/quotas.txt --yes
quota unset --user dave fetch
quota resolve --user alice --client-id pooled --ip 192.0.2.1
topic create extra --partitions 2 --config retention.ms=3600000
topic create extra
topic create extra --if-not-exists
topic list
topic describe extra
topic alter extra --partitions 3 --config retention.ms=7200000 --yes
topic produce extra --key k --header h=v
topic consume extra
perf produce --topic extra --bytes 10KiB
perf consume --topic extra
topic trim extra --to latest --dry-run
topic trim extra --to latest
topic trim extra --to latest --yes
topic trim missing --to latest --yes
topic delete extra
topic delete extra --yes
group list
group describe
group export idle
group export
group export missing
group reset idle --to earliest --yes
group reset idle --from-file $DIR/offsets.csv --yes
group reset --from-file $DIR/groups.csv --yes
group delete idle --yes
acl add --user shop --producer --topic shop
acl list
acl remove --user shop --yes
cluster status
cluster compare --from-bootstrap $BROKER --skip groups --exclude payments|t|busy|__.*
debug bundle $DIR/bundle.tar.gz --cpu-profile 0s --data-dir $DATA
storage backup $DIR/backup --data-dir $DATA
storage backup $DIR/linked --link --data-dir $DATA
storage mark-uploaded $DIR/linked --data-dir $DATA
storage mark-uploaded $DATA --data-dir $DATA
storage mark-restored $DIR/backup
storage mark-restored $DATA`

	// usageCommands print more while clients are busy.
	usageCommands = `
quota top --interval 100ms
quota top --interval 100ms --group application --all-brokers
quota suggest
quota describe --user alice`
)

const probeCredentials = `{"version": 1, "users": [
	{"username": "alice", "authType": "plain", "plainPassword": "a-secret",
	 "quotas": {"producerMaxByteRatePerBroker": 1024, "consumerMaxByteRatePerBroker": 1024, "requestPercentage": 90}},
	{"username": "carol", "authType": "tls", "tlsCN": "carol"},
	{"username": "erin", "authType": "plain"}]}`

// policyOf returns a policy with all keys that a release knows.
func policyOf(r released.Release) string {
	var broker, pool, burst, quota string
	if r.Since("0.3.0") {
		broker, burst = ", fair_budgets: false", ", burst: 2s"
		pool = `, burst: 2s, request: 90, topics: ["t*"], max_storage: 1GiB, max_partitions: 100, max_groups: 50, max_transactional_ids: 20`
	}
	if r.Since("0.4.0") {
		quota = "  - {user: dave, client_id_prefix: checkout-, produce: 2MiB}\n"
	}
	return `version: 1
quotas:
  - {user: alice, fetch: 5MiB}
  - {user_default: true, fetch: 20MiB}
` + quota + `broker: {produce: 100MiB, fetch: 200MiB, mode: enforce` + broker + `}
pools:
  - {name: small, users: [alice, "etl-*"], produce: 64KiB, fetch: 1MiB, weight: 3, max_connections: 500` + pool + `}
  - {name: tiny, client_ids: [pooled], produce: 1KiB, fetch: 1KiB` + burst + `}
  - {name: watched, client_ids: ["observed*"], produce: 1KiB, fetch: 1KiB, mode: observe}
topics:
  - {name: "bus*", produce: 10MiB, fetch: 20MiB` + burst + `}
exempt: {users: [admin], client_ids: [exempt]}
`
}

// probeFiles returns a directory with the inputs of the commands.
func probeFiles(t *testing.T, r released.Release) string {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"credentials.json": probeCredentials,
		"warnings.json":    `{"users": [{"username": "a", "authType": "plain", "plainPassword": "p", "unknown": 1}]}`,
		"policy.yaml":      policyOf(r),
		"quotas.txt":       "Quota configs for user-principal 'frank' are producer_byte_rate=4096.0\n",
		"offsets.csv":      "busy,0,1\n",
		"groups.csv":       "idle,busy,0,2\n",
		"tenants.yaml":     "version: 1\ntenants: [{name: bank, users: [bank], fetch: 1MiB}]\n",
		"invalid":          "{[",
	} {
		replaceFile(t, filepath.Join(dir, name), text)
	}
	return dir
}

// commandProbe notes the exit codes and JSON keys of command lines.
type commandProbe struct {
	*program
	in *released.Interface
}

func newCommandProbe(t *testing.T, in *released.Interface) *commandProbe {
	return &commandProbe{program: newProgram(t, in.Release), in: in}
}

// lookUp returns the command that args start with, and its flags. It returns "" if the
// program lacks it.
func (c *commandProbe) lookUp(args []string) (string, []string) {
	for n := 0; ; n++ {
		subcommands := c.subcommands(args[:n])
		if len(subcommands) == 0 {
			return strings.Join(args[:n], " "), c.flags(args[:n])
		}
		if !slices.Contains(subcommands, args[n]) {
			return "", nil
		}
	}
}

// runAll runs command lines with -o json. target describes the broker that $BROKER and
// $HTTP name, to which a command connects unless its line has another address.
func (c *commandProbe) runAll(lines, target string, variables map[string]string) {
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		line = strings.TrimSpace(line)
		args := strings.Fields(line)
		name, flags := c.lookUp(args)
		lacks := func(arg string) bool {
			return strings.HasPrefix(arg, "--") && arg != "--unknown" && !slices.Contains(flags, arg)
		}
		if name == "" || slices.ContainsFunc(args, lacks) {
			continue
		}
		for flag, address := range map[string]string{"--bootstrap-server": "$BROKER", "--http": "http://$HTTP"} {
			editsFile := args[0] == "user" // as in the releases that had neither flag for it
			if slices.Contains(flags, flag) && !slices.Contains(args, flag) && !editsFile {
				args = append(args, flag, address)
			}
		}
		for i, arg := range args {
			args[i] = os.Expand(arg, func(name string) string { return variables[name] })
		}
		if name != "group export" { // prints only CSV
			args = append(args, "-o", "json")
		}
		stdout, code := c.run("a line of input\n", args...)
		c.in.Add("exit %s%s: %d", line, target, code)
		if name == "version" { // a test binary lists no modules
			stdout = regexp.MustCompile(`,\s*"modules":\s*\[[^\]]*\]`).ReplaceAll(stdout, nil)
		}
		if name != "credentials schema" { // its keys are those of JSON Schema
			c.in.AddJSON("kaasd "+name, stdout)
		}
	}
}

// probeCommands covers what needs no broker.
func probeCommands(t *testing.T, in *released.Interface) {
	c := newCommandProbe(t, in)
	var walk func(command []string)
	walk = func(command []string) {
		name := strings.Join(append([]string{"kaasd"}, command...), " ")
		in.Add("command %s", name)
		for _, flag := range c.flags(command) {
			in.Add("flag %s %s", name, flag)
		}
		for _, sub := range c.subcommands(command) {
			if sub != "help" { // is not listed by every release, and subcommands uses it
				walk(append(slices.Clip(command), sub))
			}
		}
	}
	walk(nil)
	for _, key := range c.settings() {
		in.Add("setting %s", key)
	}
	for _, variable := range matches(`\b((?:KAASD|KAFKA)_[A-Z0-9_]+)`, c.mustRun("", "config", "env")) {
		in.Add("variable %s", variable)
	}
	_, code := c.run("", "unknown")
	in.Add("exit unknown: %d", code)
	closed := closingListener(t)
	c.runAll(offlineCommands, "", map[string]string{"DIR": probeFiles(t, in.Release), "CLOSED": closed, "BROKER": closed, "HTTP": closed})
	// The demo fails if a busy machine keeps its producers below their quotas.
	const demo = "demo --duration 2s"
	in.Retry("exit "+demo+": 0", func() { c.runAll(demo, "", nil) })
}

// closingListener returns an address that closes every connection.
func closingListener(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noErrors(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	return l.Addr().String()
}
