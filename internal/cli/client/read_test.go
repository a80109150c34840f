package client

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// serveEmptyLog responds like a broker of Kafka 2.1 whose log ends at offset 3 and returns no batch.
func serveEmptyLog(conn net.Conn) {
	defer conn.Close()
	responses := map[kmsg.Key]kmsg.Response{
		kmsg.ApiVersions: &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
			{ApiKey: 0, MaxVersion: 7}, {ApiKey: 1, MaxVersion: 10}, {ApiKey: 3, MaxVersion: 7}, {ApiKey: 18, MaxVersion: 2},
		}},
		kmsg.Metadata: &kmsg.MetadataResponse{Brokers: []kmsg.MetadataResponseBroker{
			{Host: "127.0.0.1", Port: int32(conn.LocalAddr().(*net.TCPAddr).Port)},
		}},
		kmsg.Fetch: &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{
			{Partitions: []kmsg.FetchResponseTopicPartition{{HighWatermark: 3, LastStableOffset: 3}}},
		}},
	}
	var header struct {
		Size         int32
		Key, Version int16
		ID           int32
	}
	for binary.Read(conn, binary.BigEndian, &header) == nil {
		_, _ = io.CopyN(io.Discard, conn, int64(header.Size-8))
		resp := responses[kmsg.Key(header.Key)]
		resp.SetVersion(header.Version)
		body := resp.AppendTo(nil)
		_ = binary.Write(conn, binary.BigEndian, []int32{int32(len(body) + 4), header.ID})
		_, _ = conn.Write(body)
	}
}

func TestOffsetsThatGiveNothing(t *testing.T) {
	defer func(d time.Duration) { stallTimeout = d }(stallTimeout)
	stallTimeout = time.Millisecond
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go serveEmptyLog(conn)
		}
	}()
	c, err := Dial(t.Context(), listener.Addr().String(), kgo.MaxVersions(kversion.V2_1_0()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, tt := range []struct {
		allow bool
		end   int64
		want  string
	}{
		{false, 3, "offsets 1 to 2 of t-0 for 1ms (if compaction has removed them, pass --allow-empty-offsets"},
		{true, 3, "<nil>"},
		{true, 4, "the responses have no records"}, // the log has lost its end
	} {
		c.AllowEmpty = tt.allow
		var got error
		for _, err := range c.Read(t.Context(), Partition{Topic: "t", Stable: tt.end}, 1, false) {
			got = err
		}
		if !strings.Contains(fmt.Sprint(got), tt.want) {
			t.Errorf("got %v, want %q", got, tt.want)
		}
	}
	if keeps, err := c.KeepsOffsets(t.Context()); keeps || err != nil {
		t.Errorf("KeepsOffsets: got %v and %v, want false", keeps, err)
	}
}
