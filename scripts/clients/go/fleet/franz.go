package main

import (
	"context"
	"crypto/tls"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func newFranzClient(o options, more ...kgo.Opt) *kgo.Client {
	login := plain.Auth{User: o.user, Pass: o.user}.AsMechanism()
	dial := kgo.DialTLSConfig(o.tls)
	if o.dialer != nil && o.tls != nil {
		dial = kgo.Dialer((&tls.Dialer{NetDialer: o.dialer, Config: o.tls}).DialContext)
	} else if o.dialer != nil {
		dial = kgo.Dialer(o.dialer.DialContext)
	}
	return must(kgo.NewClient(append(more, kgo.SeedBrokers(o.server), kgo.SASL(login), dial)...))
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
