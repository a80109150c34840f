// Command kafkagogroup consumes a topic with the defaults of a kafka-go Reader in a group.
// Package test/harness/consumers describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/segmentio/kafka-go"
)

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: kafkagogroup SERVERS TOPIC GROUP")
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: strings.Split(os.Args[1], ","), Topic: os.Args[2], GroupID: os.Args[3]})
	ctx := context.Background()
	for {
		// ReadMessage makes the same two calls, but drops a record whose commit fails.
		message, err := reader.FetchMessage(ctx)
		if err != nil {
			log.Print(err)
			continue
		}
		err = reader.CommitMessages(ctx, message)
		fmt.Println("read", message.Partition, message.Offset)
		if err != nil {
			log.Print(err)
			continue
		}
		fmt.Println("committed", message.Partition, message.Offset+1)
	}
}
