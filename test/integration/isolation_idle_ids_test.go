//go:build !nocluster

package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker"
)

func TestDeadTransactionalIDsDoNotLockOutANewTenant(t *testing.T) {
	const policy = "pools: [{name: a, client_ids: [a]}, {name: b, client_ids: [b]}]"
	onOneAndThreeBrokers(t, func(t *testing.T, brokers int) {
		f := startTwoTenants(t, brokers, policy, func(c *broker.Config) {
			c.MemoryLimit = 32 << 20
			c.Properties["transaction.max.timeout.ms"] = "1" // IDs are idle at once
		})
		initID := func(client *kgo.Client, name string, n int) error {
			r := kmsg.NewPtrInitProducerIDRequest()
			r.TransactionalID = new(fmt.Sprint(name, n, strings.Repeat("x", 5000))) // about 60 fill a budget
			r.TransactionTimeoutMillis = 1
			resp, err := r.RequestWith(t.Context(), client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		}
		for _, pool := range []string{"a", "b"} {
			client := f.client(alice, kgo.ClientID(pool))
			for n := range 40 * brokers {
				if err := initID(client, pool, n); err != nil && !errors.Is(err, kerr.PolicyViolation) {
					t.Fatal(err)
				}
			}
		}
		client := f.client(bob)
		for n := range 10 {
			if err := initID(client, "new", n); err != nil {
				t.Fatalf("ID %d: %v", n, err)
			}
		}
		listed, err := kadm.NewClient(client).ListTransactions(t.Context(), nil, nil)
		kept := 0
		for id := range listed {
			if strings.HasPrefix(id, "new") {
				kept++
			}
		}
		if err != nil || kept != 10 {
			t.Errorf("the new tenant keeps %d IDs, %v; want 10", kept, err)
		}
	})
}
