package harness

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These are the last versions without tagged fields.
const (
	produceVersion  = 8
	fetchVersion    = 11
	metadataVersion = 8
)

const maxResponse = 128 << 20 // bytes

// Conn sends requests to one broker, without a client's routing and retries. It returns
// error codes as kerr errors.
type Conn struct {
	net.Conn
	ClientID *string // sent by Send; nil is the null client ID

	reader *bufio.Reader
	frame  []byte // reused
}

// NewConn wraps an open connection.
func NewConn(c net.Conn) *Conn { return &Conn{Conn: c, reader: bufio.NewReader(c)} }

// Read reads through the buffer that Receive uses.
func (c *Conn) Read(p []byte) (int, error) { return c.reader.Read(p) }

// Dial connects to a broker. All I/O on the connection must end within timeout.
func Dial(address string, timeout time.Duration) (*Conn, error) {
	c, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	return NewConn(c), c.SetDeadline(time.Now().Add(timeout))
}

// Send sends a request in a version without tagged fields.
func (c *Conn) Send(req kmsg.Request) error {
	_, err := c.Write(Encode(c.ClientID, req))
	return err
}

// Encode returns the frame of a request.
func Encode(clientID *string, req kmsg.Request) []byte {
	var options []kmsg.RequestFormatterOpt
	if clientID != nil {
		options = append(options, kmsg.FormatterClientID(*clientID))
	}
	return kmsg.NewRequestFormatter(options...).AppendRequest(make([]byte, 0, 256), req, 0)
}

// ReceiveFrame reads the next response without its size prefix. The result is valid until
// the next call.
func (c *Conn) ReceiveFrame() ([]byte, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(c, prefix[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size < 4 || size > maxResponse {
		return nil, fmt.Errorf("response has %d bytes, want 4 to %d", size, maxResponse)
	}
	c.frame = slices.Grow(c.frame[:0], int(size))[:size]
	_, err := io.ReadFull(c, c.frame)
	return c.frame, err
}

// Receive decodes the next response. Its byte slices are valid until the next call.
func (c *Conn) Receive(resp kmsg.Response) error {
	frame, err := c.ReceiveFrame()
	if err != nil {
		return err
	}
	return resp.ReadFrom(frame[4:]) // after the correlation ID
}

// RoundTrip calls Send and Receive.
func (c *Conn) RoundTrip(req kmsg.Request, resp kmsg.Response) error {
	if err := c.Send(req); err != nil {
		return err
	}
	resp.SetVersion(req.GetVersion())
	return c.Receive(resp)
}

// ProduceFrame encodes a request with acks=all that appends batch to each partition.
func ProduceFrame(timeout time.Duration, batch []byte, topic string, partitions ...int32) []byte {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: batch})
	}
	return Encode(nil, &kmsg.ProduceRequest{
		Version: produceVersion, Acks: -1, TimeoutMillis: int32(timeout.Milliseconds()), Topics: []kmsg.ProduceRequestTopic{t},
	})
}

// Produce sends a ProduceFrame and calls AwaitAck.
func (c *Conn) Produce(frame []byte) error {
	if _, err := c.Write(frame); err != nil {
		return err
	}
	return c.AwaitAck()
}

// AwaitAck reads the response to a ProduceFrame and returns its first error.
func (c *Conn) AwaitAck() error {
	resp := kmsg.ProduceResponse{Version: produceVersion}
	if err := c.Receive(&resp); err != nil {
		return err
	}
	var code int16
	for _, p := range resp.Topics[0].Partitions {
		code = cmp.Or(code, p.ErrorCode)
	}
	return kerr.ErrorForCode(code)
}

// Fetch reads up to 1 MiB of a partition. It waits at most 200 ms for records.
func (c *Conn) Fetch(topic string, partition int32, offset int64) (fetched kmsg.FetchResponseTopicPartition, err error) {
	const maxBytes = 1 << 20
	req := kmsg.FetchRequest{Version: fetchVersion, ReplicaID: -1, MaxWaitMillis: 200, MinBytes: 1, MaxBytes: maxBytes, SessionEpoch: -1}
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{
		{Partition: partition, CurrentLeaderEpoch: -1, FetchOffset: offset, PartitionMaxBytes: maxBytes},
	}}}
	var resp kmsg.FetchResponse
	if err := c.RoundTrip(&req, &resp); err != nil || len(resp.Topics) == 0 {
		return fetched, cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
	}
	fetched = resp.Topics[0].Partitions[0]
	return fetched, kerr.ErrorForCode(fetched.ErrorCode)
}

// Leader is the leader of a partition. ID is -1 if there is none.
type Leader struct{ ID, Epoch int32 }

// Leaders returns one broker's view of the leaders, by topic and partition.
func Leaders(address string) (map[string][]Leader, error) {
	c, err := Dial(address, Timeout)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var resp kmsg.MetadataResponse
	if err := c.RoundTrip(&kmsg.MetadataRequest{Version: metadataVersion}, &resp); err != nil {
		return nil, err
	}
	leaders := map[string][]Leader{}
	for _, t := range resp.Topics {
		leaders[*t.Topic] = make([]Leader, len(t.Partitions))
		for _, p := range t.Partitions {
			leaders[*t.Topic][p.Partition] = Leader{p.Leader, p.LeaderEpoch}
		}
	}
	return leaders, nil
}

// CreateTopic creates a topic and returns its ID.
func CreateTopic(t testing.TB, seeds []string, topic string, partitions int32, configs map[string]*string) kadm.TopicID {
	t.Helper()
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(seeds...), kgo.DisableClientMetrics())
	Must(t, err)
	defer admin.Close()
	admin.SetTimeoutMillis(int32(Timeout.Milliseconds()))
	created, err := admin.CreateTopic(t.Context(), partitions, -1, configs, topic)
	Must(t, err)
	return created.ID
}
