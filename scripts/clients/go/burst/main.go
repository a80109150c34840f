// Command burst writes numbered records in one call, with a library's default timeouts, retries and
// partitioner. It exits with status 1 unless all are acknowledged.
package main

import (
	"context"
	"log"
	"os"
	"strconv"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

var libraries = map[string]func(server, topic string, records int) error{
	"kafka-go": writeWithKafkaGo,
	"sarama":   writeWithSarama,
}

func main() {
	if len(os.Args) != 5 || libraries[os.Args[1]] == nil {
		log.Fatal("usage: burst kafka-go|sarama SERVER TOPIC RECORDS")
	}
	records, err := strconv.Atoi(os.Args[4])
	if err == nil {
		err = libraries[os.Args[1]](os.Args[2], os.Args[3], records)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func writeWithKafkaGo(server, topic string, records int) error {
	writer := &kafka.Writer{Addr: kafka.TCP(server), Topic: topic, RequiredAcks: kafka.RequireAll}
	messages := make([]kafka.Message, records)
	for i := range messages {
		messages[i].Value = []byte(strconv.Itoa(i))
	}
	return writer.WriteMessages(context.Background(), messages...)
}

func writeWithSarama(server, topic string, records int) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true // changes only what the application is told
	producer, err := sarama.NewSyncProducer([]string{server}, config)
	if err != nil {
		return err
	}
	messages := make([]*sarama.ProducerMessage, records)
	for i := range messages {
		messages[i] = &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(strconv.Itoa(i))}
	}
	return producer.SendMessages(messages)
}
