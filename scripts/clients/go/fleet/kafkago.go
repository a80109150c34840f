package main

import (
	"context"
	"net"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/plain"
)

func newKafkaGoSender(o options) sender {
	transport := &kafka.Transport{TLS: o.tls, SASL: plain.Mechanism{Username: o.user, Password: o.user}}
	if o.timeout > 0 {
		transport.DialTimeout = o.timeout
		transport.Dial = new(net.Dialer).DialContext // the default one has a timeout of its own
	}
	if o.dialer != nil {
		transport.Dial = o.dialer.DialContext
	}
	writer := &kafka.Writer{Addr: kafka.TCP(o.server), Topic: o.topic, RequiredAcks: kafka.RequireAll, Transport: transport}
	writer.WriteTimeout = o.timeout
	if o.zstd {
		writer.Compression = kafka.Zstd
	}
	return func(values [][]byte) error {
		var messages []kafka.Message
		for _, value := range values {
			messages = append(messages, kafka.Message{Value: value})
		}
		return writer.WriteMessages(context.Background(), messages...)
	}
}

func consumeWithKafkaGo(o options) {
	dialer := *kafka.DefaultDialer
	dialer.TLS = o.tls
	dialer.SASLMechanism = plain.Mechanism{Username: o.user, Password: o.user}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{o.server}, Topic: o.topic, GroupID: o.user, Dialer: &dialer})
	for {
		m, err := reader.FetchMessage(context.Background())
		if err == nil {
			reportRead(m.Value)
			err = reader.CommitMessages(context.Background(), m)
		}
		reportError(err)
	}
}
