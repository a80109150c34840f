package integration

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/harness"
)

var recordTxnErrors = flag.Bool("record-txn-errors", false, "run Apache Kafka and rewrite "+txnErrorsFile)

const (
	txnErrorsFile      = "testdata/kafka-transaction-errors.txt"
	txnTimeoutInterval = "transaction.abort.timed.out.transaction.cleanup.interval.ms"
)

func quickTxnTimeouts(c *broker.Config) { c.Properties[txnTimeoutInterval] = "2" }

// txnStates bring an initialized producer into a state.
var txnStates = map[string]func(*testing.T, *txnClient){
	"empty":   func(*testing.T, *txnClient) {},
	"ongoing": func(_ *testing.T, c *txnClient) { c.write("v", "t") },
	"committed": func(t *testing.T, c *txnClient) {
		c.write("v", "t")
		c.must(c.end(true))
		c.awaitState(t, "CompleteCommit")
	},
	"aborted": func(t *testing.T, c *txnClient) {
		c.write("v", "t")
		c.must(c.end(false))
		c.awaitState(t, "CompleteAbort")
	},
}

// txnSenders change the identity that a producer claims.
var txnSenders = map[string]func(*txnClient){
	"current":     func(*txnClient) {},
	"older-epoch": func(c *txnClient) { c.producer.Epoch-- },
	"newer-epoch": func(c *txnClient) { c.producer.Epoch++ },
	"other-pid":   func(c *txnClient) { c.producer.ID += 1 << 20 },
	"unknown-id":  func(c *txnClient) { c.id += "?" },
	"empty-id":    func(c *txnClient) { c.id = "" },
}

var txnRequests = map[string]func(*txnClient) kafka.Code{
	"init":      (*txnClient).init,
	"add":       func(c *txnClient) kafka.Code { return c.addPartitions("u") },
	"add-group": (*txnClient).addGroup,
	"produce":   func(c *txnClient) kafka.Code { return c.produceValue("u", "v") },
	"offset":    func(c *txnClient) kafka.Code { return c.commitOffset("t", 1, -1) },
	"commit":    func(c *txnClient) kafka.Code { return c.end(true) },
	"abort":     func(c *txnClient) kafka.Code { return c.end(false) },
	"describe":  func(c *txnClient) kafka.Code { return c.state().ErrorCode },
}

// invalidTxnRequests are sent by the current producer of a transaction that has
// written to topic t and added its group.
var invalidTxnRequests = map[string]func(*txnClient) kafka.Code{
	"zero-timeout":         func(c *txnClient) kafka.Code { c.timeoutMs = 0; return c.init() },
	"long-timeout":         func(c *txnClient) kafka.Code { c.timeoutMs = 900_001; return c.init() },
	"init-without-epoch":   func(c *txnClient) kafka.Code { c.producer.Epoch = -1; return c.init() },
	"add-missing":          func(c *txnClient) kafka.Code { return c.addPartitions("missing") },
	"add-beside-missing":   func(c *txnClient) kafka.Code { return c.addPartitions("u", "missing") },
	"add-internal":         func(c *txnClient) kafka.Code { return c.addPartitions("__consumer_offsets") },
	"offset-missing-topic": func(c *txnClient) kafka.Code { return c.commitOffset("missing", 1, -1) },
	"offset-generation":    func(c *txnClient) kafka.Code { return c.commitOffset("t", 1, 5) },
	"sequence-gap":         func(c *txnClient) kafka.Code { c.sequences["t"]++; return c.produceValue("t", "v") },
	"produce-older-epoch":  func(c *txnClient) kafka.Code { c.producer.Epoch--; return c.produceValue("t", "v") },
	"plain-batch": func(c *txnClient) kafka.Code {
		return c.produceOne(c.produceVersion, produceRequest("t", -1, idempotentBatch(c.producer.ID, c.producer.Epoch, 1))).ErrorCode
	},
}

func (c *txnClient) awaitState(t *testing.T, state string) {
	t.Helper()
	eventually(t, c.id+" is "+state, func() bool { return c.state().State == state })
}

// TestTransactionErrorsMatchKafka sends every request in every state, and compares
// the error codes with those recorded from Apache Kafka 4.4.0.
func TestTransactionErrorsMatchKafka(t *testing.T) {
	t.Parallel()
	if *recordTxnErrors {
		k := harness.RunKafka(t, harness.QuickJVM, txnTimeoutInterval+"=20", "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")
		noErrors(t, os.WriteFile(txnErrorsFile, []byte(txnErrorTable(t, k.Address)), 0o644))
		k.Kill()
	}
	recorded, err := os.ReadFile(txnErrorsFile)
	noErrors(t, err)
	want := strings.Split(string(recorded), "\n")
	got := strings.Split(txnErrorTable(t, brokertest.Start(t, quickTxnTimeouts).Plain), "\n")
	if len(got) != len(want) {
		t.Fatalf("got %d rows, want %d", len(got), len(want))
	}
	for i, row := range want {
		name, _, _ := strings.Cut(row, ":")
		if d, ok := txnErrorDifferences[name]; ok {
			row = strings.Replace(row, d.kafka, d.kaasd, 1)
		}
		if got[i] != row {
			t.Errorf("\ngot  %s\nwant %s", got[i], row)
		}
	}
}

// txnErrorDifferences are deliberate. docs/reference/compatibility.md has the commit after a timeout.
var txnErrorDifferences = map[string]struct{ kafka, kaasd string }{
	// Kafka aborts the open transaction before it checks the epoch, which then matches.
	"V0 ongoing newer-epoch": {"init=0", "init=47"},
	"V1 ongoing newer-epoch": {"init=0", "init=90"},
	"V2 ongoing newer-epoch": {"init=0", "init=90"},
	// Kafka 4.4.0 still has KAFKA-20785.
	"V2 timed-out current": {"commit=48", "commit=90"},
}

func txnErrorTable(t *testing.T, address string) string {
	p := dial(t, address)
	p.newTopic("t")
	p.newTopic("u")
	for kind := range int8(2) { // Kafka creates its coordinators' topics on demand
		untilFinal(t, func() kafka.Code {
			return call[message.FindCoordinatorResponse](p, 3, &message.FindCoordinatorRequest{Key: "k", KeyType: kind}).ErrorCode
		})
	}
	var table strings.Builder
	for i, v := range []txnVersions{txnV0, txnV1, txnV2} {
		row := func(name string, enter func(*testing.T, *txnClient), sender string, requests map[string]func(*txnClient) kafka.Code) {
			fmt.Fprintf(&table, "V%d %s %s:", i, name, sender)
			for _, request := range slices.Sorted(maps.Keys(requests)) {
				c := newTxnClient(p, v, fmt.Sprint(i, name, sender, request))
				for range 2 { // so that an older epoch exists
					c.producer = kafka.NoProducer
					c.must(untilFinal(t, c.init))
				}
				enter(t, c)
				fmt.Fprintf(&table, " %s=%d", request, c.probe(t, txnSenders[sender], requests[request]))
			}
			table.WriteString("\n")
		}
		for _, state := range slices.Sorted(maps.Keys(txnStates)) {
			for _, sender := range slices.Sorted(maps.Keys(txnSenders)) {
				row(state, txnStates[state], sender, txnRequests)
			}
		}
		row("invalid", func(_ *testing.T, c *txnClient) { c.write("v", "t"); c.must(c.addGroup()) }, "current", invalidTxnRequests)
		row("timed-out", enterTimedOut, "current", txnRequests)
	}
	return table.String()
}

func enterTimedOut(t *testing.T, c *txnClient) {
	c.timeoutMs = 1
	c.must(c.init())
	c.must(c.addPartitions("t"))
	c.awaitState(t, "CompleteAbort")
}

// probe sends a request and checks that it changes nothing if it fails.
func (c *txnClient) probe(t *testing.T, disguise func(*txnClient), request func(*txnClient) kafka.Code) kafka.Code {
	before, sender := c.state(), *c
	disguise(&sender)
	code := untilFinal(t, func() kafka.Code { return request(&sender) })
	if diff := cmp.Diff(before, c.state()); code != kafka.NoError && diff != "" && !*recordTxnErrors {
		t.Errorf("%s: a request that failed with %s changed the state:\n%s", c.id, code, diff)
	}
	return code
}

// untilFinal repeats a request while its error is one that clients retry.
func untilFinal(t *testing.T, request func() kafka.Code) (code kafka.Code) {
	t.Helper()
	retriable := []kafka.Code{kafka.CoordinatorLoadInProgress, kafka.CoordinatorNotAvailable, kafka.NotCoordinator, kafka.ConcurrentTransactions}
	eventually(t, "the response is final", func() bool { code = request(); return !slices.Contains(retriable, code) })
	return code
}
