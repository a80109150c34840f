package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func newFranzClient(o options, more ...kgo.Opt) *kgo.Client {
	login := plain.Auth{User: o.user, Pass: o.user}.AsMechanism()
	return must(kgo.NewClient(append(more, kgo.SeedBrokers(o.server), kgo.SASL(login), kgo.DialTLSConfig(o.tls))...))
}

func newFranzSender(o options) sender {
	client := newFranzClient(o)
	return func(values [][]byte) error {
		var records []*kgo.Record
		for _, value := range values {
			records = append(records, &kgo.Record{Topic: o.topic, Value: value})
		}
		return client.ProduceSync(context.Background(), records...).FirstErr()
	}
}

func consumeWithFranz(o options) {
	client := newFranzClient(o, kgo.ConsumerGroup(o.user), kgo.ConsumeTopics(o.topic))
	for {
		fetches := client.PollFetches(context.Background())
		reportError(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { reportRead(r.Value) })
	}
}
