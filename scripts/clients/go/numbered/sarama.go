package main

import (
	"context"
	"fmt"

	"github.com/IBM/sarama"
)

func newSaramaProducer(servers []string, topic string) func(*write) {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // changes only what the application is told
	producer := must(sarama.NewAsyncProducer(servers, config))
	go func() {
		for {
			select {
			case m := <-producer.Successes():
				m.Metadata.(*write).finish(m.Partition, m.Offset, nil)
			case failed := <-producer.Errors():
				failed.Msg.Metadata.(*write).finish(0, 0, failed.Err)
			}
		}
	}()
	return func(w *write) {
		value := sarama.StringEncoder(w.value)
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: value, Value: value, Metadata: w}
	}
}

func consumeWithSarama(servers []string, topic, group string) {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	consumer := must(sarama.NewConsumerGroup(servers, group, config))
	for { // Consume returns at each rebalance
		if err := consumer.Consume(context.Background(), []string{topic}, saramaHandler{}); err != nil {
			fmt.Println("error consume:", err)
		}
	}
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		reportRead(m.Partition, m.Offset, m.Value)
		session.MarkMessage(m, "")
	}
	return nil
}
