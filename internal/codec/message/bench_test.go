package message_test

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"testing"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
)

var sizes = []int{1, 1000}

func produce(partitions int) *message.ProduceRequest {
	m := &message.ProduceRequest{Acks: -1, TimeoutMs: 30000, TopicData: []message.ProduceTopic{{Name: "orders"}}}
	for i := range partitions {
		m.TopicData[0].PartitionData = append(m.TopicData[0].PartitionData, message.ProducePartition{
			Index: int32(i), Records: codec.Records{Bytes: make([]byte, 1024)},
		})
	}
	return m
}

// BenchmarkProduceDecode decodes a v9 header and body into a new and a reused message.
func BenchmarkProduceDecode(b *testing.B) {
	for _, n := range sizes {
		h := codec.RequestHeader{Key: kafka.KeyProduce, Version: 9, ClientID: "producer-1", HasClientID: true}
		frame, err := codec.EncodeRequest(h, true, produce(n))
		if err != nil {
			b.Fatal(err)
		}
		read := func(b *testing.B, m *message.ProduceRequest) {
			_, body, err := codec.ParseHeader(frame[4:], true)
			if err == nil {
				err = codec.Decode(body, 9, true, m, largeBudget)
			}
			if err != nil {
				b.Fatal(err)
			}
		}
		b.Run(fmt.Sprintf("new/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				read(b, new(message.ProduceRequest))
			}
		})
		b.Run(fmt.Sprintf("reset/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			m := new(message.ProduceRequest)
			for b.Loop() {
				m.Reset()
				read(b, m)
			}
		})
	}
}

// BenchmarkFetchDecode decodes a v12 body into a reused message.
func BenchmarkFetchDecode(b *testing.B) {
	for _, n := range sizes {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			b.ReportAllocs()
			a := apiByName(b, "Fetch")
			m := &message.FetchRequest{Topics: []message.FetchTopic{{Topic: "orders", Partitions: make([]message.FetchPartition, n)}}}
			body := encode(b, a, 12, m)
			for b.Loop() {
				m.Reset()
				if err := codec.Decode(body, 12, true, m, largeBudget); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// source is an in-memory RecordSource.
type source struct{ b []byte }

func (s *source) Size() int { return len(s.b) }

func (s *source) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(s.b)
	return int64(n), err
}

func (s *source) Release() {}

// BenchmarkFetchEncode encodes, writes and releases a v12 response with streamed
// records.
func BenchmarkFetchEncode(b *testing.B) {
	for _, n := range sizes {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			b.ReportAllocs()
			records := &source{make([]byte, 1024)}
			m := &message.FetchResponse{Responses: []message.FetchResponseTopic{{Topic: "orders", Partitions: make([]message.FetchResponsePartition, n)}}}
			for i := range n {
				m.Responses[0].Partitions[i].Records.Source = records
			}
			for b.Loop() {
				f, err := codec.EncodeResponse(1, 12, true, true, m)
				if err != nil {
					b.Fatal(err)
				}
				if _, err := f.WriteTo(io.Discard); err != nil {
					b.Fatal(err)
				}
				f.Release()
			}
		})
	}
}

// Allocations do not depend on the record size, and a reused message needs none.
func TestAllocations(t *testing.T) {
	a := apiByName(t, "Produce")
	m := produce(1)
	body := encode(t, a, 9, m)
	big := produce(1)
	big.TopicData[0].PartitionData[0].Records.Bytes = bytes.Repeat([]byte{1}, 1<<20)
	for _, c := range []struct {
		name  string
		body  []byte
		limit float64
		m     func() *message.ProduceRequest
	}{
		{"new", body, 4, func() *message.ProduceRequest { return new(message.ProduceRequest) }},
		{"new, 1 MiB of records", encode(t, a, 9, big), 4, func() *message.ProduceRequest { return new(message.ProduceRequest) }},
		{"reset", body, 0, func() *message.ProduceRequest { m.Reset(); return m }},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := testing.AllocsPerRun(100, func() {
				if err := codec.Decode(c.body, 9, true, c.m(), largeBudget); err != nil {
					t.Fatal(err)
				}
			})
			if got > c.limit {
				t.Fatalf("%v allocations, want at most %v", got, c.limit)
			}
		})
	}
}
