package client

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"testing"
	"testing/iotest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type replayConn struct {
	net.Conn
	responses io.Reader
}

func (c replayConn) Read(b []byte) (int, error) { return c.responses.Read(b) }
func (replayConn) Write(b []byte) (int, error)  { return len(b), nil }

// observe sends a Produce request with correlation ID 2, and checks that the responses pass unchanged.
func observe(t *testing.T, version int16, responses []byte, split func(io.Reader) io.Reader) *produceErrors {
	conn := &observedConn{Conn: replayConn{responses: split(bytes.NewReader(responses))}, errors: newProduceErrors()}
	_, _ = conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.ProduceRequest{Version: version}, 2))
	if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, responses) {
		t.Errorf("got %x, %v; want %x", got, err, responses)
	}
	return conn.errors
}

func rejectionFrame(version int16, correlationID uint32, message string) []byte {
	resp := kmsg.ProduceResponse{Version: version, Topics: []kmsg.ProduceResponseTopic{{
		Partitions: []kmsg.ProduceResponseTopicPartition{{Partition: 3, ErrorCode: kerr.KafkaStorageError.Code, ErrorMessage: &message}},
	}}}
	frame := binary.BigEndian.AppendUint32(nil, correlationID)
	if resp.IsFlexible() {
		frame = append(frame, 0)
	}
	frame = resp.AppendTo(frame)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
}

func TestProduceMessageIsReadFromItsResponseOnly(t *testing.T) {
	for _, version := range []int16{8, 9, 13} {
		responses := slices.Concat(rejectionFrame(version, 1, "before"), rejectionFrame(version, 2, "full"), rejectionFrame(version, 3, "after"))
		for _, split := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.DataErrReader} {
			e := observe(t, version, responses, split)
			if got := e.find(3, kerr.KafkaStorageError).message; got != "full" || e.retried != "KAFKA_STORAGE_ERROR: full" {
				t.Errorf("v%d: got %q and %q, want the message full", version, got, e.retried)
			}
			if e.add(kmsg.ProduceResponseTopicPartition{}); e.retried != "" {
				t.Errorf("got %q after an acknowledgement, want nothing", e.retried)
			}
		}
	}
}

func FuzzObservedConn(f *testing.F) {
	for _, version := range []uint8{3, 8, 9, 13} {
		f.Add(version, rejectionFrame(int16(version), 2, "full"))
	}
	f.Add(uint8(13), []byte("\x00\x00\x00\x00\x00\x00\x00\x02\xff\xff\xff\xff\x00\x00\x00\x02\x00"))
	f.Fuzz(func(t *testing.T, version uint8, responses []byte) {
		whole := observe(t, int16(version), responses, iotest.DataErrReader)
		split := observe(t, int16(version), responses, iotest.OneByteReader)
		if !maps.Equal(whole.first, split.first) || whole.retried != split.retried {
			t.Errorf("got %v and %q byte by byte, want %v and %q", split.first, split.retried, whole.first, whole.retried)
		}
	})
}

func TestStallCauseNamesOnlyBrokersThatAreStillUnreachable(t *testing.T) {
	c := &Cluster{produceErrors: newProduceErrors()}
	connect := func(id int32, err error) {
		c.produceErrors.OnBrokerConnect(kgo.BrokerMetadata{NodeID: id, Host: "kafka", Port: 9090 + id}, 0, nil, err)
	}
	refused := errors.New("refused")
	connect(-1, refused) // a bootstrap server
	connect(1, refused)
	connect(2, refused)
	connect(1, nil)
	connect(2, context.Canceled)
	if got, want := c.StallCause(), "cannot reach broker 2 at its advertised address kafka:9092: refused (see advertised.listeners)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
