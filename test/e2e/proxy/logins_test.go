//go:build e2e && linux

package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"kaasd/internal/auth"
	"kaasd/test/harness"
)

// One broker gets all failures, because each has its own limit per address.
func TestEmptyPasswordsLockNobodyElseOut(t *testing.T) {
	if !enter(t) {
		return
	}
	producers := names("producer", 8)
	consumers := names("consumer", 12)
	b := harness.NewBroker(harness.Binary(t), t.TempDir(), "--allow-everyone-if-no-acl-found=true")
	place(b, 1)
	b.Users = slices.Concat(producers, consumers)
	b.LoginAddress = b.Address
	b.Address = harness.FreeAddress()
	b.Flags = append(b.Flags, "--advertised-listeners=PLAINTEXT://"+b.Address+",SASL_PLAINTEXT://"+advertised(1))
	b.Flags = append(b.Flags, "--http-config-file="+writeFile(t, "web.yml", "")) // the test scrapes from another address
	b.Run(t)
	runHAProxy(t, printedConfig(t))
	harness.CreateTopic(t, []string{b.Address}, "orders", 1, nil)

	cmd := harness.Java(harness.KafkaClassPath(), "testdata/ProxyLogins.java",
		bootstrap, strings.Join(producers, ","), strings.Join(consumers, ","), harness.Password)
	input, err := cmd.StdinPipe()
	harness.Must(t, err)
	start := time.Now()
	clients, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(clients.Kill)
	harness.Eventually(t, func() error {
		const failures = `kaasd_authentications_total{listener="SASL_PLAINTEXT",mechanism="PLAIN",result="failure"}`
		allowed := auth.DefaultFailuresPerIP * (1 + time.Since(start).Minutes())
		if got := b.Metrics(t)[failures]; got <= allowed {
			return fmt.Errorf("got %v failed logins, want more than the %.0f that an address is allowed", got, allowed)
		}
		return nil
	})

	harness.Must(t, input.Close())
	harness.Must(t, clients.Wait())
	if got := strings.Count(clients.Output(), "started consumer"); got != len(consumers) {
		t.Errorf("%d consumers started, want %d:\n%s", got, len(consumers), clients.Tail())
	}
	for _, user := range producers {
		if !strings.Contains(b.Output(), fmt.Sprintf(`"user":%q`, user)) {
			t.Errorf("the log does not name %s", user)
		}
	}
}

func names(prefix string, n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}
