package integration

import (
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/kafka"
)

func TestExpiredSessionWarnsOnlyOfRequestsWithoutAcks(t *testing.T) {
	t.Parallel()
	const lifetime = 50 * ms
	file := usersFile(`{"username":"carol","authType":"plain","plainPassword":"p"}`)
	core, logs := observer.New(zap.WarnLevel)
	b := brokertest.StartLogged(t, zap.New(core), withCredentials(t, file),
		func(c *broker.Config) { c.SessionLifetime = lifetime })
	produceLate := func(acks int16) []observer.LoggedEntry {
		p := dialAs(t, b.SASL, "carol", "p")
		time.Sleep(lifetime)
		p.send(9, produceRequest("t", acks, batch(10)))
		p.expectClosed()
		return logs.FilterMessageSnippet("produce with acks=1").All()
	}
	if got := produceLate(1); len(got) > 0 {
		t.Errorf("got %v for acks=1, want no warning", got)
	}
	got := produceLate(0)
	if len(got) != 1 {
		t.Fatalf("got %v for acks=0, want one warning", got)
	}
	fields := got[0].ContextMap()
	if fields["user"] != "carol" || !strings.Contains(fields["error"].(string), "(connections.max.reauth.ms) at 2") {
		t.Errorf("got %v, want the user and the expiry", fields)
	}
}

func TestLiftingQuotaOfFileIsLogged(t *testing.T) {
	t.Parallel()
	const user = "a b"
	file := usersFile(`{"username":"a b","authType":"plain","plainPassword":"p",
		"quotas":{"producerMaxByteRatePerBroker":2000,"consumerMaxByteRatePerBroker":4000}}`)
	for _, tt := range []struct {
		model func(*broker.Config)
		want  int
	}{{userModel, 1}, {kafkaModel, 0}} {
		core, logs := observer.New(zap.WarnLevel)
		p := dial(t, brokertest.StartLogged(t, zap.New(core), tt.model, withCredentials(t, file)).Plain)
		p.alter(user, set(kafka.ProducerByteRate, 1000), set(kafka.ConsumerByteRate, 3000))
		p.alterAll(1, true, entry(user, unset(kafka.ProducerByteRate)))
		p.alter(user, unset(kafka.ProducerByteRate))
		p.alter(user, unset(kafka.RequestPercentage)) // changes nothing
		p.alter(user, unset(kafka.ConsumerByteRate))  // the file applies again
		got := logs.FilterMessageSnippet("the override hides").All()
		if len(got) != tt.want {
			t.Fatalf("got the warnings %v, want %d", got, tt.want)
		}
		for _, line := range got {
			fields := line.ContextMap()
			if fields["key"] != kafka.ProducerByteRate || fields["to_restore"] != "kaasd quota unset --user 'a b' --all" {
				t.Errorf("got %v, want the produce quota and the command", fields)
			}
		}
	}
}
