package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
)

func newFranzProducer(servers []string, topic string) func(*write) {
	client := must(kgo.NewClient(kgo.SeedBrokers(servers...)))
	return func(w *write) {
		record := &kgo.Record{Topic: topic, Key: []byte(w.value), Value: []byte(w.value)}
		client.Produce(context.Background(), record, func(r *kgo.Record, err error) { w.finish(r.Partition, r.Offset, err) })
	}
}

func consumeWithFranz(servers []string, topic, group string) {
	client := must(kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group)))
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, _ int32, err error) { fmt.Println("error consume:", err) })
		fetches.EachRecord(func(r *kgo.Record) { reportRead(r.Partition, r.Offset, r.Value) })
	}
}
