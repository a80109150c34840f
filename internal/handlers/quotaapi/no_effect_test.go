package quotaapi_test

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
)

func TestChangeWithoutEffectIsRefusedOrLogged(t *testing.T) {
	const produce, fetch = kafka.ProducerByteRate, kafka.ConsumerByteRate
	named := func(user string, ops ...any) message.AlterClientQuotasEntry {
		entry := Entry("user=x", ops...)
		entry.Entity[0].EntityName = &user
		return entry
	}
	type entries = []message.AlterClientQuotasEntry
	for name, c := range map[string]struct {
		isKafkaModel bool
		entries      entries // the last one is checked
		code         kafka.Code
		warning      string
	}{
		"a star":                  {entries: entries{named("*", produce, 5.0)}, code: kafka.InvalidRequest},
		"a prefix":                {entries: entries{named("al*", produce, 5.0)}, code: kafka.InvalidRequest},
		"a printed default":       {entries: entries{named("<default>", produce, 5.0)}, code: kafka.InvalidRequest},
		"a principal":             {entries: entries{named("User:alice", produce, 5.0)}, code: kafka.InvalidRequest},
		"a subject":               {entries: entries{named("CN=*.example.com", produce, 5.0)}},
		"removing a mistake":      {entries: entries{named("User:alice", "-"+produce)}},
		"removing a file's quota": {entries: entries{named("alice", "-"+produce, "-"+fetch)}, warning: "comes from the credentials file"},
		"undoing an override":     {entries: entries{named("alice", produce, 1000.0), named("alice", "-"+produce, "-"+fetch)}},
		"lifting one quota":       {entries: entries{named("alice", "-"+produce)}, warning: "no limit of this kind"},
		"a request quota":         {entries: entries{named("alice", kafka.RequestPercentage, 5.0)}, warning: "not enforced"},

		"Kafka's rules, a principal":        {isKafkaModel: true, entries: entries{named("User:app", produce, 5.0)}, warning: `probably "app"`},
		"Kafka's rules, a client ID":        {isKafkaModel: true, entries: entries{Entry("client-id=a*", produce, 5.0)}, warning: "no wildcards"},
		"Kafka's rules, removing a mistake": {isKafkaModel: true, entries: entries{named("*", produce, 5.0), named("*", "-"+produce)}},
		"Kafka's rules, a request quota":    {isKafkaModel: true, entries: entries{named("alice", kafka.RequestPercentage, 5.0)}},
	} {
		t.Run(name, func(t *testing.T) {
			var options []func(*Setup)
			if c.isKafkaModel {
				options = append(options, WithKafkaModel)
			}
			r, p := withBase(t, options...)
			var code kafka.Code
			for _, entry := range c.entries {
				r.Lines.TakeAll()
				var resp message.AlterClientQuotasResponse
				p.Get(kafka.KeyAlterClientQuotas, 1, &message.AlterClientQuotasRequest{Entries: entries{entry}}, &resp)
				code = resp.Entries[0].ErrorCode
			}
			var warnings string
			for _, line := range r.Lines.FilterLevelExact(zap.WarnLevel).All() {
				if _, isOfChange := line.ContextMap()["entity"]; isOfChange && line.LoggerName != "audit" {
					warnings += fmt.Sprintln(line.Message, line.ContextMap())
				}
			}
			if code != c.code || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
				t.Errorf("got %v and the warnings %q, want %v and %q", code, warnings, c.code, c.warning)
			}
		})
	}
}
