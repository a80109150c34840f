package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/segmentio/kafka-go"
)

func newKafkaGoProducer(servers []string, topic string) func(*write) {
	writer := &kafka.Writer{Addr: kafka.TCP(servers...), Topic: topic, RequiredAcks: kafka.RequireAll}
	writer.Completion = func(messages []kafka.Message, err error) { // only here does it tell the offsets
		for _, m := range messages {
			if err == nil {
				m.WriterData.(*write).finish(int32(m.Partition), m.Offset, nil)
			}
		}
	}
	return func(w *write) {
		go func() { // WriteMessages waits a second for its batch to fill
			err := writer.WriteMessages(context.Background(), kafka.Message{Value: []byte(w.value), WriterData: w})
			if ofBatch, ok := errors.AsType[kafka.WriteErrors](err); ok && isRetried(ofBatch[0]) {
				fmt.Println("exhausted", w.value, err)
				w.done()
			} else if err != nil {
				w.finish(0, 0, err)
			}
		}()
	}
}

// isRetried reports whether the writer gives up after an error only at its last attempt.
func isRetried(err error) bool {
	var temporary interface{ Temporary() bool }
	if errors.As(err, &temporary) && temporary.Temporary() {
		return true
	}
	return errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNREFUSED) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func consumeWithKafkaGo(servers []string, topic, group string) {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, Topic: topic, GroupID: group})
	for {
		m, err := reader.FetchMessage(context.Background())
		if err != nil {
			fmt.Println("error consume:", err)
			continue
		}
		reportRead(int32(m.Partition), m.Offset, m.Value)
		// A commit fails if its coordinator has moved. The reader then joins again, and repeats the record.
		_ = reader.CommitMessages(context.Background(), m)
	}
}
