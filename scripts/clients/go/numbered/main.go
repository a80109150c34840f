// Command numbered is the program of franz-go, sarama and kafka-go for package test/e2e/numbered,
// which describes its arguments and output. The library's name precedes those arguments.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// library is a client with its default settings.
type library struct {
	// newProducer returns a function that queues a record, in order if the library can.
	newProducer func(servers []string, topic string) (send func(*write))
	consume     func(servers []string, topic, group string)
}

var libraries = map[string]library{
	"franz-go": {newFranzProducer, consumeWithFranz},
	"sarama":   {newSaramaProducer, consumeWithSarama},
	"kafka-go": {newKafkaGoProducer, consumeWithKafkaGo},
}

// write is a record that awaits its result. Its value is also its key, which spreads the records
// over the partitions.
type write struct {
	value string
	start time.Time
	done  func()
}

func (w *write) finish(partition int32, offset int64, err error) {
	defer w.done()
	if err != nil {
		fmt.Printf("error %s: %v\n", w.value, err)
		return
	}
	fmt.Println("acked", partition, offset, w.value, w.start.UnixMilli(), time.Since(w.start).Microseconds())
}

func reportRead(partition int32, offset int64, value []byte) {
	fmt.Println("read", partition, offset, string(value))
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	if len(os.Args) != 6 || libraries[os.Args[1]].consume == nil {
		log.Fatal("usage: numbered franz-go|sarama|kafka-go SERVERS TOPIC PARTITIONS RECORDS_PER_SECOND")
	}
	name, servers, topic := os.Args[1], strings.Split(os.Args[2], ","), os.Args[3]
	if rate := must(strconv.Atoi(os.Args[5])); rate > 0 {
		go produce(name, libraries[name].newProducer(servers, topic), rate)
	}
	libraries[name].consume(servers, topic, name+"-"+topic)
}

func produce(name string, send func(*write), rate int) {
	var stop atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // any end of the input will do
		stop.Store(true)
	}()
	var pending sync.WaitGroup
	number := 0
	for ticks := time.Tick(time.Second / time.Duration(rate)); !stop.Load(); <-ticks {
		pending.Add(1)
		send(&write{fmt.Sprint(name, "-", number), time.Now(), pending.Done})
		number++
	}
	pending.Wait()
	fmt.Println("sent", number)
}
