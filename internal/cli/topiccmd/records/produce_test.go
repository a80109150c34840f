package records

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/client"
)

// gapConn raises the sequence number of a producer's second record. To the broker, that looks as
// if it had lost the records in between.
type gapConn struct {
	net.Conn
	t *testing.T
}

func (c gapConn) Write(frame []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(frame[4:])) != kmsg.Produce {
		return c.Conn.Write(frame)
	}
	req := kmsg.ProduceRequest{Version: int16(binary.BigEndian.Uint16(frame[6:]))}
	headerBytes := 14 + int(binary.BigEndian.Uint16(frame[12:])) + 1 // with the client ID and no tags
	if err := req.ReadFrom(frame[headerBytes:]); err != nil {
		c.t.Error(err)
		return 0, err
	}
	const crcAt, attributesAt, sequenceAt = 17, 21, 53
	batch := req.Topics[0].Partitions[0].Records // part of frame
	if binary.BigEndian.Uint32(batch[sequenceAt:]) == 1 {
		binary.BigEndian.PutUint32(batch[sequenceAt:], 10)
		binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	}
	return c.Conn.Write(frame)
}

// acknowledgements receives a value for each record that has a result.
type acknowledgements chan struct{}

func (a acknowledgements) OnProduceRecordUnbuffered(*kgo.Record, error) { a <- struct{}{} }

func TestProducerWarnsIfTheBrokerLostRecords(t *testing.T) {
	b := brokertest.Start(t)
	admin, err := client.Dial(t.Context(), b.Plain)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	if _, err := kadm.NewClient(admin.Client).CreateTopic(t.Context(), 1, -1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	withGap := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return gapConn{conn, t}, err
	})
	acknowledged := make(acknowledgements, 2)
	dial := func(ctx context.Context, opts ...kgo.Opt) (*client.Cluster, error) {
		return client.Dial(ctx, b.Plain, append(opts, withGap, kgo.WithHooks(acknowledged))...)
	}
	in, lines := io.Pipe()
	defer in.Close()
	go func() {
		defer lines.Close()
		fmt.Fprintln(lines, "first line")
		select {
		case <-acknowledged: // so the next record begins a batch
			fmt.Fprintln(lines, "second line")
		case <-t.Context().Done():
		}
	}()

	var notes strings.Builder
	p := Producer{Topic: "t", Notef: func(format string, args ...any) { fmt.Fprintf(&notes, format+"\n", args...) }}
	result, err := p.Run(t.Context(), dial, in)
	if err != nil || result.Records != 2 {
		t.Errorf("got %+v, %v; want 2 records", result, err)
	}
	got := notes.String()
	if !strings.HasPrefix(got, "warning: t-0 ") || !strings.Contains(got, "may be lost") || strings.Count(got, "\n") != 1 {
		t.Errorf("got the notes %q, want one warning that records of t-0 may be lost", got)
	}
}
