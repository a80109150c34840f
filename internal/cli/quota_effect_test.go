package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
)

// effectBroker has a credentials file and a policy file that commands edit.
type effectBroker struct {
	*testing.T
	*brokertest.Broker
	file string
	logs *observer.ObservedLogs
}

const effectUsers = `{"version":1,"users":[
	{"username":"alice","authType":"plain","plainPassword":"secret","quotas":{"producerByteRate":102400,"burst":"60s"}},
	{"username":"dave","authType":"plain","plainPassword":"secret","quotas":{"producerByteRate":204800,"mode":"observe"}},
	{"username":"flooder","authType":"plain","plainPassword":"secret"}]}`

func startEffectBroker(t *testing.T, quotaModel, quotas string) effectBroker {
	file, policy := writeFile(t, effectUsers), writeFile(t, "version: 1\nquotas: ["+quotas+"]")
	core, logs := observer.New(zap.InfoLevel)
	return effectBroker{t, brokertest.StartLogged(t, zap.New(core), func(c *broker.Config) {
		c.CredentialsFile, c.Quota.PolicyFile, c.Quota.Model = file, policy, quotaModel
		c.Access.Enabled, c.Access.AllowEveryoneIfNoACL = true, true
	}), file, logs}
}

func (b effectBroker) try(command string) (code int, output string) {
	args := append(strings.Fields(strings.ReplaceAll(command, "FILE", b.file)), "--http", "http://"+b.HTTP)
	code, stdout, stderr := run([]string{"KAASD_BOOTSTRAP_SERVER=" + b.Plain}, args...)
	return code, stdout + stderr
}

func (b effectBroker) want(command string, patterns ...string) {
	b.Helper()
	code, output := b.try(command)
	if code != exit.OK {
		b.Fatalf("%s: exit %d: %s", command, code, output)
	}
	wantMatches(b.T, output, patterns...)
}

func (b effectBroker) produce(user, size string) {
	login := writeFile(b.T, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.password=secret\nsasl.username="+user)
	mustRun(b.T, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--record-size", size, "--bootstrap-server", b.SASL, "--command-config", login)
}

func TestCommandsPrintTheLimitsOfTheClients(t *testing.T) {
	t.Parallel()
	b := startEffectBroker(t, config.KafkaModel, "{user_default: true, produce: 700KiB}")
	const then = `then 700 KiB/s, from the default for users`
	b.want("quota set --user bob produce=100KiB --for 2m", `700 KiB/s -> 100 KiB/s +\(in place of the default for users, for 2m, until .*; `+then+`\)$`)
	b.want("quota describe", `^user bob +produce +100 KiB/s .* 700 KiB/s, from the default for users +ANONYMOUS$`)
	b.want("quota resolve --user bob", `^produce +100 KiB/s until .*, then 700 KiB/s `)
	b.want("quota describe --usage --user bob", `100 KiB/s, ends in \S+, then 700 KiB/s +enforce`)
	b.want("quota unset --user bob produce", `100 KiB/s -> 700 KiB/s +\(from the default for users, the expiring value has ended\)$`)

	// Without the HTTP endpoint, the command cannot know what follows.
	_, stdout, _ := run(nil, strings.Fields("quota set --user bob produce=1KiB --for 2m --http http://127.0.0.1:1 --bootstrap-server "+b.Plain)...)
	wantMatches(t, stdout, `none -> 1 KiB/s +\(for 2m, until [^;]*\)$`)
}

func TestRaiseKeepsTheBurstAndUnsetRestoresTheFile(t *testing.T) {
	t.Parallel()
	for _, quotaModel := range []string{config.UserModel, config.KafkaModel} {
		b := startEffectBroker(t, quotaModel, "")
		b.want("quota set --user alice produce=200KiB", `100 KiB/s -> 200 KiB/s +\(burst 60s\)$`)
		b.want("quota set --user alice fetch=1MiB", `none -> 1 MiB/s$`)
		b.want("quota unset --user alice produce", `200 KiB/s -> 100 KiB/s +\(.*burst 60s\)$`)
		b.want("quota unset --user alice fetch", `1 MiB/s -> none$`)
		b.want("quota resolve --user alice", `^produce +100 KiB/s, burst 60s +user +base `)
		if quotaModel == config.UserModel {
			b.want("quota unset --user alice produce", `100 KiB/s -> 100 KiB/s +\(from the credentials file, burst 60s\)$`)
		}
	}
}

func TestUserSetSaysWhatItDoes(t *testing.T) {
	t.Parallel()
	b := startEffectBroker(t, config.UserModel, "")
	b.want("quota set --user dave produce=1MiB")
	b.want("user set dave --mode enforce --file FILE",
		`^warning: the override hides produce 200 KiB/s from the credentials file; to remove it, run: kaasd quota unset --user dave produce$`)

	code, output := b.try("user set alice fetch=1MiB --mode observe --file FILE")
	if code != exit.Usage || !strings.Contains(output, "would also lift the enforced produce quota of 100 KiB/s") {
		t.Errorf("observing one of two rates: got exit %d and %q", code, output)
	}
	b.want("user set alice produce=50KiB fetch=1MiB --mode observe --file FILE",
		`producer_byte_rate +100 KiB/s -> none$`, `producer_byte_rate +none +-> 50 KiB/s +\(only observed, burst 60s\)$`)

	b.want("user set alice request=10 --file FILE")
	wantMatches(t, mustRun(t, nil, "credentials", "validate", b.file), `"alice": quotas.mode concerns only the byte rates`, `^0 errors, 4 warnings$`)
}

func TestViewsShowTheEnforcedLimitBesideTheObserved(t *testing.T) {
	t.Parallel()
	b := startEffectBroker(t, config.UserModel, "{user: flooder, produce: 500KiB}, {user: flooder, produce: 1KiB, mode: observe}")
	b.want("quota describe --usage", `^user flooder +produce +1 KiB/s +observe +- +unknown +- +untried `)
	b.produce("flooder", "100KiB")
	b.want("quota top --once --interval 100ms", `LIMIT +RATE +USE +OBSERVED`, `^produce +flooder +\S+ +500 KiB/s .* 1 KiB/s `)
	b.want("quota suggest --file FILE", `^added no quota`, `an enforced quota binds them already .*: "flooder"$`)
	b.want("quota describe --usage", `500 KiB/s +enforce +\S+ \S+ +fits \(\w+ measured\) `,
		`1 KiB/s +observe +\S+ \S+ +throttles 1/\d days, 10\d KiB/s fits +- +99\.\d KiB in \w+, \w+ ago `)
}

func TestForecastStandsWhereverAQuotaChanges(t *testing.T) {
	t.Parallel()
	b := startEffectBroker(t, config.KafkaModel, "")
	b.produce("flooder", "900KiB")
	const throttles = `^  forecast: would have throttled on 1 of \d days?, for .* or more; 9\d KiB/s would have fitted$`
	b.want("quota set --user flooder produce=1KiB --dry-run", `none -> 1 KiB/s +\(not applied`, throttles)
	b.want("quota set --user-default produce=1KiB --dry-run", `would have fitted \(throttles: "flooder"\)$`)
	b.want("quota set --user flooder produce=1MiB --dry-run -o json", `"forecast":\{"verdict":"fits","days":0,"min_wait_seconds":0,"fits_from":9\d{4},`)
	quotas := writeFile(t, "Quota configs for user-principal 'flooder' are producer_byte_rate=1024.0\nQuota configs for user-principal 'idle' are producer_byte_rate=1.0")
	b.want("quota import --dry-run "+quotas, `^forecast: 1 would have throttled \(produce of user flooder\), 0 close, 0 would have fitted, 1 unknown$`)

	proposed := writeFile(t, `{"users":[{"username":"flooder","authType":"external","quotas":{"producerByteRate":2048}}]}`)
	b.want("quota describe --usage --file "+proposed, `^user flooder +produce +2 KiB/s +enforce +\S+ \S+ +throttles `, `^produce +2.0 KiB/s `)
	bad := writeFile(t, `{"users":[{"username":"flooder","quotas":{"producerByteRate":2048,"burst":"soon"}}]}`)
	if code, output := b.try("quota describe --usage --file " + bad); code != exit.Input || !strings.Contains(output, `quotas.burst is "soon"`) {
		t.Errorf("a bad burst: got exit %d and %q", code, output)
	}

	wantAudit := func(message, want string) {
		awaitText(t, func() (verdicts string) {
			for _, line := range b.logs.FilterMessage(message).All() {
				verdicts += fmt.Sprint(line.ContextMap()["forecast_produce"])
			}
			return verdicts
		}, "^"+want+"$")
	}
	b.want("user set flooder produce=1KiB --wait --file FILE", throttles)
	wantAudit("base quota changed", "throttles")
	b.want("quota set --user flooder produce=1MiB")
	wantAudit("quota changed", "fits")
}

func TestDraftHasNoSecret(t *testing.T) {
	t.Parallel()
	var body []byte
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			body, _ = io.ReadAll(r.Body)
		}
		io.WriteString(w, "{}")
	}))
	mustRun(t, nil, "quota", "describe", "--usage", "--file", writeFile(t, effectUsers), "--http", server.URL)
	server.Close()
	if !strings.Contains(string(body), `"alice"`) || strings.Contains(string(body), "secret") {
		t.Errorf("got the request %s", body)
	}
}
