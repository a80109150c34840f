package quota

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/report"
	"kaasd/internal/quota/usage"
)

// TestAgainstReference covers the precedence of prefixes and their buckets.

func TestInvalidPrefixes(t *testing.T) {
	e := newKafka()
	for entity, want := range map[string]string{
		"client-id-prefix":                                           "has no default",
		"client-id-prefix=":                                          "may not be empty",
		"client-id-prefix=a, client-id=b":                            "cannot be combined",
		"client-id, client-id-prefix=a":                              "cannot be combined",
		"ip, client-id-prefix=a":                                     "cannot be combined",
		"client-id-prefix=" + strings.Repeat("a", model.MaxPrefix+1): "exceeds the maximum of 256",
	} {
		r := e.Alter(t.Context(), time.Now(), []Alteration{{parts(entity), []model.Op{set(kafka.ProducerByteRate, 1)}}}, false)[0]
		if code(r.Err) != kafka.InvalidRequest || !strings.Contains(r.Err.Message, want) {
			t.Errorf("%s: got %v, want %q", entity, r.Err, want)
		}
	}
	for _, text := range []string{"client-id-prefix default", "client-id-prefix any, client-id any", "client-id-prefix any, ip any"} {
		if _, err := e.Describe(filter(text, false)); kafka.CodeOf(err) != kafka.InvalidRequest {
			t.Errorf("filter %s: got %v, want INVALID_REQUEST", text, err)
		}
	}
}

func TestLongestPrefixMatchesLongerClientIDs(t *testing.T) {
	e, prefix := newKafka(), strings.Repeat("a", model.MaxPrefix)
	setQuota(t, e, "client-id-prefix="+prefix, kafka.ProducerByteRate, 100)
	for id, want := range map[string]float64{prefix: 100, prefix + prefix: 100, prefix[1:]: 0} {
		if got := limitOf(e.Client("u", id), model.Produce); got != want {
			t.Errorf("a client ID of %d bytes has %g, want %g", len(id), got, want)
		}
	}
}

// kafka-configs.sh sends strict filters, and must not see a prefix as a user or a client ID.
func TestFiltersTellPrefixesFromClientIDs(t *testing.T) {
	e := newKafka()
	for _, entity := range []string{"user=u", "client-id=a", "client-id-prefix=a", "user=u, client-id-prefix=a"} {
		setQuota(t, e, entity, kafka.ProducerByteRate, 1)
	}
	const ofUser, alone = `user "u", client-id-prefix "a"`, `client-id-prefix "a"`
	for _, c := range []struct {
		filter string
		strict bool
		want   []string
	}{
		{"user any", true, []string{`user "u"`}},
		{"user any, client-id any", true, nil},
		{"client-id any", false, []string{`client-id "a"`}},
		{"ip any", false, nil},
		{"client-id-prefix=a", true, []string{alone}},
		{"client-id-prefix any", false, []string{ofUser, alone}},
		{"user=u", false, []string{`user "u"`, ofUser}},
	} {
		entries, err := e.Describe(filter(c.filter, c.strict))
		var got []string
		for _, entry := range entries {
			got = append(got, model.FormatComponents(entry.Components))
		}
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
			t.Errorf("%s: error %v, entities (-want +got):\n%s", c.filter, err, diff)
		}
	}
}

func TestPrefixIsReportedApartFromTheClientID(t *testing.T) {
	e := newKafka()
	setQuota(t, e, "user=u, client-id-prefix=a", kafka.ProducerByteRate, 100)
	got := e.appliedLimits(usage.Key{User: "u", ClientID: "a1"}, membership{}, nil, model.Produce, 0)[0]
	want := report.EntityName{User: new("u"), ClientIDPrefix: new("a")}
	if diff := cmp.Diff(&want, got.Entity); diff != "" || got.Level != "user+client-id-prefix" {
		t.Errorf("got level %s and entity (-want +got):\n%s", got.Level, diff)
	}
	prefix, b := kafka.Entity{ClientID: kafka.Prefixed("a")}, bucket.New(e.meters[model.Produce], 1, model.Rule{Burst: time.Second}, 0)
	for _, id := range []string{"a", "a*"} {
		exact := kafka.Entity{ClientID: kafka.Named(id)}
		if report.LabelsOf(prefix) == report.LabelsOf(exact) {
			t.Errorf("the prefix shares its metric series with the client ID %s", id)
		}
		if (clusterRate{bucket: b, entity: &prefix}).name() == (clusterRate{bucket: b, entity: &exact}).name() {
			t.Errorf("the prefix shares its cluster-wide budget with the client ID %s", id)
		}
	}
}

// The client IDs 1, 10 and 11 on each of three brokers share the prefix 1.
func TestPrefixIsOneBudgetInACluster(t *testing.T) {
	text := `quotas: [{user_default: true, client_id_prefix: "1", RATE: 1MB}, {user_default: true, RATE: 2MB}]`
	simulateCluster(t, 3, text, func(c *simulatedCluster) {
		var all []*workload
		for _, b := range c.brokers {
			all = append(all, b.saturate("a", 12))
		}
		time.Sleep(15 * time.Second)
		_, sum := c.rates(20*time.Second, all...)
		c.within(2, "the prefix and the user's other clients", sum, 1e6+2e6)
	})
}
