// Command kafkagofetch reads partitions with kafka-go's Conn or Client, and prints
// "record PARTITION OFFSET" for each record. Unlike a Reader, these return their errors to the caller.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/segmentio/kafka-go"
)

const maxBytes = 1 << 20

var (
	address    = flag.String("bootstrap-server", "", "`host:port` of the broker")
	topic      = flag.String("topic", "", "topic to read")
	partitions = flag.Int("partition-count", 1, "number of partitions")
	end        = flag.Int64("end", 1, "offset at which to stop in each partition")
	useConn    = flag.Bool("conn", false, "use a Conn instead of a Client")
)

func main() {
	flag.Parse()
	read := readWithClient
	if *useConn {
		read = readWithConn
	}
	for partition := range *partitions {
		for offset := int64(0); offset < *end; {
			var err error
			offset, err = read(partition, offset)
			if err != nil {
				log.Fatal(err)
			}
		}
	}
}

func readWithClient(partition int, offset int64) (next int64, err error) {
	client := kafka.Client{Addr: kafka.TCP(*address)}
	resp, err := client.Fetch(context.Background(), &kafka.FetchRequest{
		Topic: *topic, Partition: partition, Offset: offset, MinBytes: 1, MaxBytes: maxBytes, MaxWait: 500 * time.Millisecond,
	})
	if err != nil {
		return 0, err
	}
	for {
		r, err := resp.Records.ReadRecord()
		if errors.Is(err, io.EOF) {
			return offset, resp.Error
		}
		if err != nil {
			return 0, err
		}
		fmt.Println("record", partition, r.Offset)
		offset = r.Offset + 1
	}
}

func readWithConn(partition int, offset int64) (next int64, err error) {
	conn, err := kafka.DialLeader(context.Background(), "tcp", *address, *topic, partition)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if _, err := conn.Seek(offset, kafka.SeekAbsolute); err != nil {
		return 0, err
	}
	for offset < *end {
		batch := conn.ReadBatchWith(kafka.ReadBatchConfig{MinBytes: 1, MaxBytes: maxBytes, MaxWait: 500 * time.Millisecond})
		for m, err := batch.ReadMessage(); err == nil; m, err = batch.ReadMessage() {
			fmt.Println("record", partition, m.Offset)
			offset = m.Offset + 1
		}
		err := batch.Close()
		if errors.Is(err, io.ErrUnexpectedEOF) { // a partition without its records closes the Conn
			time.Sleep(batch.Throttle())
			break
		}
		if err != nil {
			return 0, err
		}
	}
	return offset, nil
}
