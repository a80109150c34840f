package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/exit"
	"kaasd/internal/config"
	"kaasd/internal/credstore"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

const usersBeforeQuotas = `{"version":1,"owner":"platform","users":[
	{"username":"alice","authType":"plain","plainPassword":"secret","team":{"name":"shop"}},
	{"username":"bob","authType":"plain","plainPassword":"secret","quotas":{"producerByteRate":1024}},
	{"username":"carol","authType":"plain","plainPassword":"secret","quotas":{"requestPercentage":50}},
	{"username":"idle","authType":"plain","plainPassword":"secret"}]}`

func wantMatches(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(text) {
			t.Errorf("no match for %s in:\n%s", pattern, text)
		}
	}
}

func TestSuggestedQuotasAreWrittenAndReviewed(t *testing.T) {
	t.Parallel()
	for _, name := range []string{config.UserModel, config.KafkaModel, "cluster"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := writeFile(t, usersBeforeQuotas)
			policy := writeFile(t, "version: 1\nbroker: {produce: 1GiB}\nquotas: [{user: bob, produce: 512, mode: observe}]")
			option := func(c *broker.Config) {
				c.CredentialsFile, c.Quota.PolicyFile, c.Access.AllowEveryoneIfNoACL = file, policy, true
				c.Access.Enabled = true
				if name == config.KafkaModel {
					c.Quota.Model = name
				}
			}
			var brokers []*brokertest.Broker
			if name == "cluster" {
				brokers = brokertest.StartCluster(t, 2, option).Brokers()
			} else {
				brokers = append(brokers, brokertest.Start(t, option))
			}
			b := brokers[0]
			produce := func(user, size string) {
				login := writeFile(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.password=secret\nsasl.username="+user)
				mustRun(t, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--record-size", size,
					"--bootstrap-server", b.SASL, "--command-config", login)
			}
			quota := func(command string) string {
				t.Helper()
				code, stdout, stderr := run(nil, append(strings.Fields("quota "+command), "--http", "http://"+b.HTTP)...)
				if code != exit.OK {
					t.Fatalf("%s: exit %d: %s", command, code, stderr)
				}
				return stdout + stderr
			}
			produce("alice", "1KiB")
			produce("bob", "60KiB")
			produce("carol", "1KiB")
			mustRun(t, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--bootstrap-server", b.Plain)

			wantMatches(t, quota("suggest --file "+file), `measured for \S+, since \d{4}-\d\d-\d\d \d\d:\d\d UTC$`,
				`^added observed quotas for 1 user `, `^alice +32 KiB/s \(peak .*\) +- +60s +observe$`,
				`with a quota already .*: "bob", "carol"$`, `without traffic: "idle"$`, `without an entry .*: "ANONYMOUS"$`)
			content, _ := os.ReadFile(file)
			got := strings.Join(strings.Fields(string(content)), "")
			want := strings.Replace(strings.Join(strings.Fields(usersBeforeQuotas), ""), `"shop"}`,
				`"shop"},"quotas":{"producerMaxByteRatePerBroker":32768,"mode":"observe","burst":"60s"}`, 1)
			if got != want {
				t.Errorf("got the file %s, want %s", got, want)
			}
			wantMatches(t, quota("suggest -o json --file "+file), `"added":\[\],"have_quotas":\["alice","bob","carol"\]`)

			for _, b := range brokers {
				b.Reload(watch.TriggerSignal)
			}
			for range 3 { // more than the burst of 60 times 32 KiB
				produce("alice", "900KiB")
			}
			awaitText(t, func() string { return quota("describe --usage") },
				`^user ANONYMOUS +produce +none +- +[\d.]+ \S+ +- +- +- +\w+ ago$`,
				`^user alice +produce +32 KiB/s +observe +[\d.]+ \S+ +(throttles|close).* fits +- +[\d.]+ KiB in \w+, \w+ ago +\w+ ago$`,
				`^user bob +produce +1 KiB/s +enforce +[\d.]+ \S+ +close +\w+, \w+ ago +- `,
				`^user bob +produce +512 B/s +observe +[\d.]+ \S+ +close +- +[\d.]+ KiB in `,
				`^user idle +- +none +- +- +- +- +- +-$`,
				`^produce +1.0 KiB/s +32.5 KiB/s +2 users +[\d.]+ \S+ +1.0 GiB/s$`)
			one := mustRun(t, nil, "quota", "describe", "--usage", "--user", "alice", "--bootstrap-server", b.Plain)
			if !strings.Contains(one, "user alice") || strings.Count(one, "\n") != 2 {
				t.Errorf("got %q, want only the row of alice", one)
			}
		})
	}
}

func TestUsageHasRowsForDefaultsAndClientIDs(t *testing.T) {
	t.Parallel()
	policy := writeFile(t, `version: 1
pools: [{name: open, users: [ANONYMOUS]}]
quotas: [{user_default: true, fetch: 9MiB}, {client_id: etl, produce: 2MiB}, {client_id_prefix: shop-, produce: 3MiB}]`)
	b := brokertest.Start(t, func(c *broker.Config) { c.Quota.Model, c.Quota.PolicyFile = config.KafkaModel, policy })
	mustRun(t, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--client-id", "shop-1", "--bootstrap-server", b.Plain)
	wantMatches(t, mustRun(t, nil, "quota", "describe", "--usage", "--http", "http://"+b.HTTP),
		`^user ANONYMOUS +fetch +9 MiB/s \(\S*default\S*\) +enforce +- .* open$`,
		`^client-id etl +produce +2 MiB/s +enforce +- +unknown +- +- +- +-$`,
		`^client-id-prefix shop- +produce +3 MiB/s +enforce +[\d.]+ \S+ `,
		`^produce +5.0 MiB/s +5.0 MiB/s +0 users `)
}

func TestSuggestAndUsageRejectBadInput(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	mustRun(t, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--bootstrap-server", b.Plain)
	const broken = `{"users":[{"username":"ANONYMOUS","quotas":{"produce":1}}]}`
	file := writeFile(t, broken)
	for _, c := range []struct {
		command, want string
		code          int
	}{
		{"suggest --file " + file, "unknown field", exit.Input},
		{"suggest --file " + file + ".missing", "no such file", exit.Input},
		{"suggest --file=", "--file is empty", exit.Usage},
		{"suggest --by application --file " + file, "--by application cannot be combined", exit.Usage},
		{"describe --usage --client-id c", "only by --user", exit.Usage},
		{"describe --usage --user-default", "only by --user", exit.Usage},
		{"describe --usage --all-levels", "cannot be combined", exit.Usage},
		{"describe --usage --user nobody", "user nobody has no login", exit.Rejected},
	} {
		code, _, stderr := run(nil, append(strings.Fields("quota "+c.command), "--http", "http://"+b.HTTP)...)
		if code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: got exit %d and %q, want %d and %q", c.command, code, stderr, c.code, c.want)
		}
	}
	if content, _ := os.ReadFile(file); string(content) != broken {
		t.Errorf("got the file %s, want it unchanged", content)
	}
}

func TestSuggestLosesNoConcurrentUser(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	mustRun(t, nil, "perf", "produce", "--topic", "t", "--bytes", "1", "--bootstrap-server", b.Plain)
	file := writeFile(t, `{"users":[{"username":"ANONYMOUS","authType":"external"}]}`)
	var commands sync.WaitGroup
	for i := range 4 {
		for _, command := range []string{fmt.Sprintf("user add user%d --tls-cn user%[1]d", i), "quota suggest --http http://" + b.HTTP} {
			commands.Go(func() {
				if code, _, stderr := run(nil, append(strings.Fields(command), "--file", file)...); code != exit.OK {
					t.Errorf("%s: exit %d: %s", command, code, stderr)
				}
			})
		}
	}
	commands.Wait()
	content, _ := os.ReadFile(file)
	users, _, err := credstore.Parse(content)
	if err != nil || len(users.Users) != 5 || !users.Users[kafka.Anonymous.Name].HasQuotas() {
		t.Errorf("got %v and the file %s, want five users and a quota", err, content)
	}
}
