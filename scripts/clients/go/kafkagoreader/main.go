// Command kafkagoreader prints the first record that a kafka-go Reader in a group receives.
// Unlike kafkago, it leaves the topic's creation and the assignment to the library's defaults.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/segmentio/kafka-go"
)

func main() {
	address := flag.String("bootstrap-server", "", "`host:port` of the broker")
	topic := flag.String("topic", "", "topic, and the name of the group")
	watch := flag.Bool("watch", false, "set WatchPartitionChanges")
	timeout := flag.Duration("timeout", time.Minute, "how long to wait for the record")
	flag.Parse()

	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers: []string{*address}, Topic: *topic, GroupID: *topic, WatchPartitionChanges: *watch, MaxWait: time.Second,
	})
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	message, err := reader.FetchMessage(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s\n", message.Value)
}
