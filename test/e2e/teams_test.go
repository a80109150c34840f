//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/client"
	"kaasd/internal/input/clientfile"
	"kaasd/internal/kafka"
	"kaasd/test/harness"
	"kaasd/test/soak"
)

// Two teams share brokers that kaasd init has configured. One is limited, tames its noisy
// application and is deleted. The other's transactional Java application notices nothing.
func TestTwoTeams(t *testing.T) {
	t.Parallel()
	for name, brokers := range map[string]int{"single node": 1, "cluster": 3} {
		t.Run(name, func(t *testing.T) {
			if brokers > 1 {
				soak.Only(t)
			}
			t.Parallel()
			s := startTeams(t, brokers)
			s.kaasd("admin", "tenant create shop --produce 20MiB")
			s.kaasd("admin", "tenant create bank --produce 20MiB --self-service")
			stopLedger := s.startLedger()

			s.kafkaConfigs("admin", "--alter --entity-type brokers --entity-default --add-config kaasd.tenant.shop.produce=1MiB")
			s.kafkaConfigs("shop", "--alter --entity-type users --entity-name shop.app --add-config SCRAM-SHA-512=[password=made-up]")
			producers := s.startShop()
			s.limitNoisyApplication()

			s.wantTraces("shop", true)
			s.kaasd("admin", "tenant delete shop --delete-data --yes")
			for _, p := range producers {
				p.Kill() // its failed logins would soon block the other team's, which come from the same address
			}
			stopLedger()
			s.wantTraces("shop", false)

			s.kafkaConfigs("bank", "--alter --entity-type brokers --entity-default --add-config "+
				"kaasd.tenant.bank.protected=[pay*,other],kaasd.tenant.bank.restricted=bank.ro")
			s.restart()
			s.checkKeysOfBank()
			s.wantTraces("shop", false)
			s.want(s.kaasd("admin", "tenant delete bank --dry-run"), `transactional-id +bank\.ledger`, `group +bank\.audit`)
			s.wantNoFilesOrMetrics("shop")
			s.want(s.kaasd("bank", "topic consume bank.payments --max-records 1"), "payment")
			s.want(s.kafkaConfigs("admin", "--describe --entity-type brokers --entity-default"), `kaasd\.tenant\.bank\.produce=20MiB`)
		})
	}
}

// teams runs commands in the directory of kaasd init, where each user has NAME.properties.
type teams struct {
	t       *testing.T
	binary  string
	dir     string
	address string // of the first broker
	brokers []*harness.Broker
}

func startTeams(t *testing.T, brokers int) *teams {
	s := &teams{t: t, binary: harness.Binary(t), dir: t.TempDir(), address: harness.FreeAddress()}
	harness.Run(t, s.command("init --listen "+s.address))
	// The harness sets a listener without SASL, unless a later flag replaces it.
	flags := func(address string) []string {
		return []string{"--config", filepath.Join(s.dir, "kaasd.yaml"), "--listeners", "SASL_PLAINTEXT://" + address, "--group-initial-rebalance-delay-ms=0"}
	}
	if brokers == 1 {
		s.brokers = append(s.brokers, harness.RunSingleNode(t, flags(s.address)...))
		return s
	}
	c := harness.NewCluster(t, harness.RunEtcd(t, 1), harness.RunMinIO(t))
	s.brokers = append(s.brokers, c.AddNode(flags(s.address)...).Broker)
	for range brokers - 1 {
		s.brokers = append(s.brokers, c.AddNode(flags(harness.FreeAddress())...).Broker)
	}
	harness.Must(t, c.Start())
	return s
}

func (s *teams) restart() {
	for _, b := range s.brokers {
		harness.Must(s.t, b.Stop())
	}
	for _, b := range s.brokers {
		harness.Must(s.t, b.Start())
	}
}

func (s *teams) login(user string) string { return filepath.Join(s.dir, user+".properties") }

func (s *teams) command(line string) *exec.Cmd {
	cmd := harness.Command(s.binary, strings.Fields(line)...)
	cmd.Dir = s.dir
	return cmd
}

func (s *teams) kaasd(user, line string) string {
	s.t.Helper()
	return harness.Run(s.t, s.command(line+" --command-config "+user+".properties"))
}

func (s *teams) kafkaConfigs(user, line string) string {
	s.t.Helper()
	args := append(strings.Fields(line), "--bootstrap-server", s.address, "--command-config", s.login(user))
	return harness.RunTool(s.t, "ConfigCommand", args...)
}

func (s *teams) connect(user string, options ...kgo.Opt) *client.Cluster {
	s.t.Helper()
	c, err := client.Connect(s.t.Context(), client.Options{CommandConfig: client.Input{Value: s.login(user)}}, options...)
	harness.Must(s.t, err)
	return c
}

func (s *teams) start(cmd *exec.Cmd) *harness.Process {
	p, err := harness.Start(cmd)
	harness.Must(s.t, err)
	s.t.Cleanup(p.Kill)
	return p
}

func (s *teams) want(text string, patterns ...string) {
	s.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			s.t.Errorf("no match for %s in:\n%s", pattern, text)
		}
	}
}

// startLedger returns a function that stops the application and checks what it has seen.
func (s *teams) startLedger() (stop func()) {
	s.kaasd("bank", "topic create bank.payments --partitions 3")
	cmd := harness.Java(harness.Cache("kafka-clients-"+harness.KafkaVersion, "*"), "testdata/tenants/Ledger.java", s.login("bank"), "bank.")
	input, err := cmd.StdinPipe()
	harness.Must(s.t, err)
	p := s.start(cmd)
	harness.Must(s.t, p.WaitForOutput("ended transaction 3"))
	return func() {
		_, _ = io.WriteString(input, "stop\n") // Wait reports why the process has ended
		harness.Must(s.t, p.Wait())
		s.want(p.Output(), "read what was committed: true", `produce-throttle-time-max: (0\.0|NaN)\n`,
			`record-error-total: 0\.0\n`, `connections closed after transaction 3: 0\.0\n`)
	}
}

// startShop starts a quiet application and two pods of a noisy one. It also gives the tenant
// a group, an ACL and an open transaction.
func (s *teams) startShop() (producers []*harness.Process) {
	login := clientfile.Login{Bootstrap: s.address, Mechanism: kafka.ScramSHA512, User: "shop.app", Password: "made-up"}
	harness.Must(s.t, os.WriteFile(s.login("shop.app"), []byte(login.Text()), 0o600))
	s.kaasd("shop.app", "topic create shop.orders")
	s.kaasd("shop.app", "perf produce --topic shop.orders --bytes 1KiB")
	s.kaasd("shop.app", "topic consume shop.orders --group shop.billing")
	s.kaasd("shop", "acl add --user bank --operation read --topic shop.orders")
	producer := s.connect("shop.app", kgo.TransactionalID("shop.refunds"))
	defer producer.Close()
	harness.Must(s.t, producer.BeginTransaction())
	harness.Must(s.t, producer.ProduceSync(s.t.Context(), &kgo.Record{Topic: "shop.orders"}).FirstErr())
	for _, flags := range []string{"cart --rate 10KiB", "checkout-7d9f8b6c5-x2k4p --rate 2MiB", "checkout-7d9f8b6c5-q8w5z --rate 2MiB"} {
		cmd := s.command("perf produce --topic shop.orders --duration 10m --command-config shop.app.properties --client-id " + flags)
		producers = append(producers, s.start(cmd))
	}
	return producers
}

// limitNoisyApplication follows the advice of kaasd tenant describe, as the tenant's admin.
func (s *teams) limitNoisyApplication() {
	describe := func(pattern string) (match []string) {
		harness.Eventually(s.t, func() error {
			out := s.kaasd("shop", "tenant describe")
			if strings.Contains(out, "bank") {
				s.t.Fatalf("the other tenant appears in:\n%s", out)
			}
			match = regexp.MustCompile(pattern).FindStringSubmatch(out)
			if match == nil {
				time.Sleep(time.Second) // each attempt starts a process
				return fmt.Errorf("no match for %s in:\n%s", pattern, out)
			}
			return nil
		})
		return match
	}
	advice := describe(`to limit it: kaasd (quota set --user shop\.app --client-id-prefix checkout-) produce=512KiB`)
	// The advised rate would take ten seconds to use up its burst.
	s.kaasd("shop", advice[1]+" produce=50KiB")
	describe(`checkout-\* +shop\.app +2 .* by a produce quota of 50 KiB/s`)
}

// checkKeysOfBank tries what restricted and protected forbid, and then lifts the protection.
func (s *teams) checkKeysOfBank() {
	s.kaasd("bank", "user add bank.ro --generate --wait --client-properties bank.ro.properties")
	for user, want := range map[string]string{"admin": "is protected", "bank.ro": "TOPIC_AUTHORIZATION_FAILED"} {
		out, err := s.command("topic delete bank.payments --yes --command-config " + s.login(user)).CombinedOutput()
		if err == nil {
			s.t.Fatalf("%s has deleted the topic", user)
		}
		s.want(string(out), want)
	}
	s.kaasd("bank", "tenant set bank --unset protected")
}

// wantTraces checks whether any listing of the Kafka API contains a name.
func (s *teams) wantTraces(name string, want bool) {
	s.t.Helper()
	c := s.connect("admin")
	defer c.Close()
	ctx, admin := s.t.Context(), kadm.NewClient(c.Client)
	everyACL := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow().AllowHosts().Deny().DenyHosts().Operations()
	listings := map[string]func() (any, error){
		"topics":            func() (any, error) { return admin.ListTopics(ctx) },
		"groups":            func() (any, error) { return admin.ListGroups(ctx) },
		"transactional IDs": func() (any, error) { return admin.ListTransactions(ctx, nil, nil) },
		"credentials":       func() (any, error) { return admin.DescribeUserSCRAMs(ctx) },
		"quotas":            func() (any, error) { return admin.DescribeClientQuotas(ctx, false, nil) },
		"ACLs":              func() (any, error) { return admin.DescribeACLs(ctx, everyACL) },
		"broker configs":    func() (any, error) { return admin.DescribeBrokerConfigs(ctx) },
	}
	for what, list := range listings {
		var result any
		harness.Eventually(s.t, func() (err error) { // after a restart, coordinators are still loading
			result, err = list()
			return err
		})
		text, err := json.Marshal(result)
		harness.Must(s.t, err)
		if strings.Contains(string(text), name) != want {
			s.t.Errorf("%s: got %s, want %s in them: %t", what, text, name, want)
		}
	}
}

func (s *teams) wantNoFilesOrMetrics(name string) {
	for _, b := range s.brokers {
		harness.Eventually(s.t, func() error {
			if files, _ := filepath.Glob(filepath.Join(b.DataDir, "*"+name+"*")); len(files) > 0 {
				return fmt.Errorf("the files %v remain", files)
			}
			return nil
		})
		// The replay of a deleted group or transactional ID leaves its owner idle counters, which expire.
		for series, value := range harness.Metrics(s.t, b.HTTP) {
			if strings.Contains(series, name) && value != 0 {
				s.t.Errorf("got %s %v, want 0", series, value)
			}
		}
	}
}
