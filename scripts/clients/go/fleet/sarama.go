package main

import (
	"context"

	"github.com/IBM/sarama"
)

func saramaConfig(o options) *sarama.Config {
	config := sarama.NewConfig()
	config.Net.SASL.Enable = true
	config.Net.SASL.User = o.user
	config.Net.SASL.Password = o.user
	config.Net.TLS.Enable = o.tls != nil
	config.Net.TLS.Config = o.tls
	config.Net.Proxy.Enable = o.dialer != nil
	config.Net.Proxy.Dialer = o.dialer
	if o.timeout > 0 {
		config.Net.ReadTimeout = o.timeout
		config.Net.WriteTimeout = o.timeout
	}
	config.Producer.Return.Successes = true // changes only what the application is told
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func newSaramaSender(o options) sender {
	producer := must(sarama.NewSyncProducer([]string{o.server}, saramaConfig(o)))
	return func(values [][]byte) error {
		var messages []*sarama.ProducerMessage
		for _, value := range values {
			messages = append(messages, &sarama.ProducerMessage{Topic: o.topic, Value: sarama.ByteEncoder(value)})
		}
		return producer.SendMessages(messages)
	}
}

func consumeWithSarama(o options) {
	group := must(sarama.NewConsumerGroup([]string{o.server}, o.user, saramaConfig(o)))
	for { // Consume returns at each rebalance
		reportError(group.Consume(context.Background(), []string{o.topic}, saramaHandler{}))
	}
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		reportRead(m.Value)
		session.MarkMessage(m, "")
	}
	return nil
}
