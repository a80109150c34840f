package integration

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/soak"
)

// exchange is a request and response recorded between a client and Apache Kafka 4.4.0.
// The codec tests use the same recordings.
type exchange struct {
	ID              string
	User            string // empty for a super user
	Before          []string
	Request         hexText `json:"request_hex"`
	Response        hexText `json:"response_hex"`
	ResponseVersion *int16  `json:"response_version"`
	// Outcome explains a missing response: "closed" by the broker, "silent" with the
	// connection open, or "gone" if the client disconnected first.
	Outcome string
}

// needsSASL reports whether the exchange tests the authentication phase. Before then
// lists the earlier exchanges on its connection.
func (r *exchange) needsSASL() bool { return r.Before != nil }

// recordings returns all exchanges, ordered by API key and version. Tests share them
// and must not modify them.
func recordings(t *testing.T) []*exchange {
	t.Helper()
	all, err := loadRecordings()
	noErrors(t, err)
	return all
}

var loadRecordings = sync.OnceValues(func() ([]*exchange, error) {
	return readJSONLines[*exchange]("../../internal/codec/message/testdata/recorded.jsonl")
})

func readJSONLines[T any](path string) ([]T, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var all []T
	for lines := json.NewDecoder(bytes.NewReader(data)); lines.More(); {
		var value T
		if err := lines.Decode(&value); err != nil {
			return nil, err
		}
		all = append(all, value)
	}
	return all, nil
}

type hexText []byte

func (h *hexText) UnmarshalText(text []byte) (err error) {
	*h = make([]byte, len(text)/2)
	_, err = hex.Decode(*h, text)
	return err
}

// TestRecordedExchanges replays each recorded request and compares the outcome and the
// shape of the response with Kafka's. differenceReason lists the exceptions.
func TestRecordedExchanges(t *testing.T) {
	soak.RacedInSoak(t)
	t.Parallel()
	all := recordings(t)
	if len(all) != 1535 {
		t.Fatalf("%d exchanges, want 1535", len(all))
	}
	byID := map[string]*exchange{}
	for _, r := range all {
		byID[r.ID] = r
	}
	seen := map[string]bool{}
	for _, r := range all {
		// With -short, replay one exchange per API version. IDs are "key.version-n".
		apiVersion := r.ID[:strings.LastIndexByte(r.ID, '-')]
		if testing.Short() && seen[apiVersion] {
			continue
		}
		seen[apiVersion] = true
		t.Run(r.ID, func(t *testing.T) {
			t.Parallel()
			diff := r.replay(t, byID)
			if why := differenceReason(r.ID); why == "" && diff != "" {
				t.Errorf("response mismatch (-Kafka +kaasd): %s", diff)
			} else if why != "" && diff == "" {
				t.Errorf("matches Kafka but is listed as a difference (%s)", why)
			}
		})
	}
}

// replay sends the request to a new broker and returns how the response differs, or "".
func (r *exchange) replay(t *testing.T, byID map[string]*exchange) string {
	r = new(*r) // Outcome may change below
	key, version, _ := codec.PeekKey(r.Request)
	dataDir := func(*broker.Config) {}
	if key == kafka.KeyDescribeLogDirs {
		dataDir = withTempDataDir(t) // in-memory storage reports no volume size
	}
	b := brokertest.Start(t, dataDir, kafkaModel, noRebalanceDelay, longestSessions, withTokenKey("key"), withCredentials(t, recordedUsers), func(c *broker.Config) {
		acceptAnyTimestamp(c)
		c.Access.Enabled, c.Access.AllowEveryoneIfNoACL, c.Access.SuperUsers = true, true, []string{"User:admin", anonymousUser}
	})
	s := newReplayFixture(t, r, key, version)
	if s.api.NewRequest == nil {
		r.Outcome = "closed" // an unknown API key closes the connection
	}
	s.prepare(b)
	p := s.connect(byID)
	defer p.Close()
	s.openSession(p)
	p.writeRaw(framed(s.request()))
	return r.compare(p, s)
}

// acceptAnyTimestamp makes replays independent of the current date.
func acceptAnyTimestamp(c *broker.Config) {
	c.Properties["log.message.timestamp.after.max.ms"] = "9223372036854775807"
}

// compare reads the outcome from p and returns how it differs from the recording, or "".
func (r *exchange) compare(p *rawClient, s *replayFixture) string {
	switch {
	case r.Outcome == "closed" && len(r.Response) == 0:
		if err := p.waitClosed(); err != nil {
			return err.Error()
		}
		return ""
	case r.Outcome == "silent":
		return p.checkNoResponse()
	}
	frame, err := p.tryReadFrame()
	switch {
	case r.Outcome == "gone":
		return ""
	case err != nil:
		return err.Error()
	case len(frame) < 4 || binary.BigEndian.Uint32(frame) != binary.BigEndian.Uint32(r.Request[4:]):
		return "wrong correlation ID"
	}
	ours, err := s.read(frame)
	if err != nil {
		return err.Error()
	}
	return shapeOf(s.recorded).diff(shapeOf(ours))
}

// checkNoResponse sends ApiVersions and returns "" if its response is the next frame.
func (p *rawClient) checkNoResponse() string {
	p.correlation = 1 << 20
	p.writeRaw(p.frame(0, &message.ApiVersionsRequest{}))
	frame, err := p.tryReadFrame()
	if err != nil {
		return err.Error()
	}
	if binary.BigEndian.Uint32(frame) != 1<<20+1 {
		return "got a response, want none"
	}
	return ""
}

var errTrailing = errors.New("trailing bytes after the response body")

// read decodes a response in the version of the recorded one.
func (s *replayFixture) read(frame []byte) (codec.Message, error) {
	_, body, err := codec.ParseResponseHeader(frame, s.api.FlexibleResponseHeader(s.responseVersion))
	if err != nil {
		return nil, err
	}
	m := s.api.NewResponse()
	flexible := s.api.IsFlexible(s.responseVersion)
	if err := codec.Decode(body, s.responseVersion, flexible, m, 1<<30); err != nil {
		return nil, err
	}
	encoded, err := codec.Encode(nil, s.responseVersion, flexible, m)
	if err == nil && len(encoded) != len(body) {
		err = errTrailing
	}
	return m, err
}

// recordedUsers is a credentials file with the users of the recordings.
const recordedUsers = `{"users":[{"username":"admin","authType":"plain","plainPassword":"admin-pw"},{"username":"mallory","authType":"plain","plainPassword":"mallory-pw"}]}`

const anonymousUser = "User:ANONYMOUS"

// connect returns a connection in the authentication state that the request needs.
func (s *replayFixture) connect(byID map[string]*exchange) *rawClient {
	switch {
	case s.r.needsSASL():
		p := dial(s.t, s.b.SASL)
		for _, id := range s.r.Before {
			p.writeRaw(framed(byID[id].Request))
			p.readFrame()
		}
		return p
	case s.r.User != "":
		return dialAs(s.t, s.b.SASL, s.r.User, s.r.User+"-pw")
	}
	return dial(s.t, s.b.Plain)
}
