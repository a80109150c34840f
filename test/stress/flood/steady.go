package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"time"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/codec/record"
	"kaasd/internal/kafka"
)

const (
	interval       = 10 * time.Millisecond // between requests of the steady client
	maxInFlight    = 5                     // as in Java
	recordBytes    = 8 << 10
	topic          = "steady"
	requestTimeout = 60 * time.Second

	// Without a login, each client ID is a tenant. The broker protects only other tenants from a flood.
	steadyID = "steady"
	floodID  = "flood"
)

// latencies is the output of the steady client. Each sample is measured from the
// scheduled send time, to avoid coordinated omission.
type latencies struct {
	All      []time.Duration `json:"all"`
	Rejected int             `json:"refused"` // responses with an error code
}

// percentile returns the p-th percentile, or requestTimeout if there are no samples.
func (w latencies) percentile(p float64) time.Duration {
	if len(w.All) == 0 {
		return requestTimeout
	}
	all := slices.Sorted(slices.Values(w.All))
	return all[min(int(float64(len(all))*p/100), len(all)-1)]
}

// client controls the steady client process.
type client struct {
	cmd    *exec.Cmd
	stdin  io.WriteCloser
	stdout *bufio.Reader
}

// ready is printed by the steady client after its first response.
const ready = "ready"

// startClient starts the steady client and waits for its first response, so that it is
// connected before an attack exhausts the connection limit.
func startClient(t *target) (*client, error) {
	kind := "sink"
	if t.http != "" {
		kind = "kaasd"
	}
	c := &client{cmd: exec.Command("/proc/self/exe", "steady", t.plain, kind)}
	c.cmd.Stderr = os.Stderr
	var err error
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	c.stdout = bufio.NewReader(stdout)
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	if line, err := c.stdout.ReadString('\n'); line != ready+"\n" {
		return nil, errors.Join(fmt.Errorf("steady client is not ready: got output %q", line), err, c.cmd.Wait())
	}
	return c, nil
}

// begin starts recording latencies.
func (c *client) begin() error {
	_, err := c.stdin.Write([]byte("b"))
	return err
}

// end stops the client and returns its latencies.
func (c *client) end() (w latencies, err error) {
	c.stdin.Close()
	err = json.NewDecoder(c.stdout).Decode(&w)
	return w, errors.Join(err, c.cmd.Wait())
}

// steady is the entry point of the steady client. The first byte on in starts the
// recording. At EOF it prints the latencies as JSON.
func steady(args []string, in io.Reader, out io.Writer) error {
	s, err := connect(args[0])
	if err != nil {
		return err
	}
	defer s.nc.Close()
	if args[1] == "kaasd" {
		if err := s.newTopic(topic, 1); err != nil {
			return err
		}
	}
	batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, recordBytes)).Batch()
	frame, err := encodeAs(steadyID, kafka.KeyProduce, produceVersion, produceRequest(topic, batch))
	if err != nil {
		return err
	}
	if _, err := s.roundTrip(frame); err != nil {
		return fmt.Errorf("the steady client's first request: %w", err)
	}
	fmt.Fprintln(out, ready)
	w, err := s.produceAll(frame, inputSignals(in))
	return errors.Join(err, json.NewEncoder(out).Encode(w))
}

// inputSignals returns a channel that receives a value per input byte and is closed at
// EOF.
func inputSignals(in io.Reader) <-chan bool {
	signals := make(chan bool)
	go func() {
		defer close(signals)
		var one [1]byte
		for {
			if n, err := in.Read(one[:]); err != nil {
				return
			} else if n > 0 {
				signals <- true
			}
		}
	}()
	return signals
}

// session is a synchronous client connection.
type session struct {
	nc      net.Conn
	reader  *bufio.Reader
	timeout time.Duration // of each request
}

func connect(address string) (session, error) {
	nc, err := net.Dial("tcp", address)
	return session{nc: nc, reader: bufio.NewReader(nc), timeout: requestTimeout}, err
}

// produceAll keeps up to maxInFlight requests under way, so that they can share the broker's syncs.
func (s session) produceAll(frame []byte, signals <-chan bool) (w latencies, err error) {
	sent := make(chan sentRequest, maxInFlight-1) // this goroutine holds one more
	go s.sendAll(frame, signals, sent)
	for request := range sent {
		if err := s.nc.SetDeadline(time.Now().Add(s.timeout)); err != nil {
			return w, err
		}
		payload, err := readFrame(s.reader)
		if err != nil {
			return w, fmt.Errorf("steady client after %d responses: %w", len(w.All), err)
		}
		if request.recorded {
			w.All = append(w.All, time.Since(request.due))
			w.Rejected += errorCount(payload)
		}
	}
	return w, nil
}

type sentRequest struct {
	due      time.Time
	recorded bool
}

func (s session) sendAll(frame []byte, signals <-chan bool, sent chan<- sentRequest) {
	defer close(sent)
	recording := false
	var end time.Time
	for due := time.Now(); ; due = due.Add(interval) {
		select {
		case _, more := <-signals:
			recording = recording || more
			if !more {
				end = time.Now()
				signals = nil
			}
		default:
		}
		// The overdue requests are still sent. Otherwise a stall until the attack's end would be one sample.
		if !end.IsZero() && due.After(end) {
			return
		}
		time.Sleep(time.Until(due))
		sent <- sentRequest{due, recording}
		if _, err := s.nc.Write(frame); err != nil {
			return // reading its response fails too
		}
	}
}

// errorCount returns 1 for a failed Produce response, and 0 for a successful one or the
// sink's.
func errorCount(payload []byte) int {
	var resp message.ProduceResponse
	if len(payload) <= 4 ||
		codec.Decode(payload[5:], produceVersion, true, &resp, maxFrame) == nil && resp.Responses[0].PartitionResponses[0].ErrorCode == kafka.NoError {
		return 0
	}
	return 1
}

// roundTrip sends a frame and returns the response.
func (s session) roundTrip(frame []byte) ([]byte, error) {
	if err := s.nc.SetDeadline(time.Now().Add(s.timeout)); err != nil {
		return nil, err
	}
	if _, err := s.nc.Write(frame); err != nil {
		return nil, err
	}
	return readFrame(s.reader)
}

// readFrame reads a frame and strips its size prefix.
func readFrame(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n > maxFrame {
		return nil, fmt.Errorf("response of %d bytes is too large", n)
	}
	payload := make([]byte, n)
	_, err := io.ReadFull(r, payload)
	return payload, err
}

func (s session) newTopic(name string, partitions int32) error {
	frame, err := encode(kafka.KeyCreateTopics, 7, &message.CreateTopicsRequest{TimeoutMs: 30_000,
		Topics: []message.CreateTopicsTopic{{Name: name, NumPartitions: partitions, ReplicationFactor: 1}}})
	if err != nil {
		return err
	}
	_, err = s.roundTrip(frame)
	return err
}

const produceVersion = 9

func produce(topic string, batch record.Batch) ([]byte, error) {
	return encode(kafka.KeyProduce, produceVersion, produceRequest(topic, batch))
}

func produceRequest(topic string, batch record.Batch) *message.ProduceRequest {
	return &message.ProduceRequest{Acks: -1, TimeoutMs: 30_000,
		TopicData: []message.ProduceTopic{{Name: topic, PartitionData: []message.ProducePartition{{Records: codec.Records{Bytes: batch}}}}}}
}

func encode(key kafka.APIKey, version int16, m codec.Message) ([]byte, error) {
	return encodeAs(floodID, key, version, m)
}

func encodeAs(clientID string, key kafka.APIKey, version int16, m codec.Message) ([]byte, error) {
	api, _ := message.Lookup(key)
	return codec.EncodeRequest(codec.RequestHeader{Key: key, Version: version, CorrelationID: 1, ClientID: clientID, HasClientID: true}, api.IsFlexible(version), m)
}
