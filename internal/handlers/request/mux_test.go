package request_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"kaasd/internal/codec"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestApiVersions(t *testing.T) {
	r := NewFixture(t)
	for version := range int16(5) {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			var resp message.ApiVersionsResponse
			r.Connect(PlainListener).Get(kafka.KeyApiVersions, version, &message.ApiVersionsRequest{ClientSoftwareName: "go-test", ClientSoftwareVersion: "1.0"}, &resp)
			want := message.ApiVersionsResponseKey{ApiKey: kafka.KeyProduce, MinVersion: 0, MaxVersion: 13}
			if resp.ErrorCode != 0 || resp.ApiKeys[0] != want || len(resp.ApiKeys) != len(r.Routes()) {
				t.Errorf("got %+v", resp)
			}
		})
	}
	for name, ok := range map[string]bool{"a": true, "apache-kafka-java": true, "1.2": true, "": false, "-a": false, "a.": false, "a b": false, "raw client!": false, "\u00e4": false} {
		t.Run("software "+name, func(t *testing.T) {
			for _, req := range []message.ApiVersionsRequest{{ClientSoftwareName: name, ClientSoftwareVersion: "1"}, {ClientSoftwareName: "a", ClientSoftwareVersion: name}} {
				var resp message.ApiVersionsResponse
				r.Connect(PlainListener).Get(kafka.KeyApiVersions, 3, &req, &resp)
				if (resp.ErrorCode == 0) != ok || !ok && (resp.ErrorCode != kafka.InvalidRequest || len(resp.ApiKeys) != 0) {
					t.Errorf("got %+v", resp)
				}
			}
		})
	}
}

// An unknown version gets a v0 response that lists only ApiVersions, whatever the
// request body contains.
func TestApiVersionsWithUnknownVersion(t *testing.T) {
	for _, version := range []int16{6, 99, 32767, -1} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			c := NewFixture(t).Connect(PlainListener)
			got, err := c.Exchange(VersionsFrame(version, 77))
			want := []byte{0, 0, 0, 77, 0, 35, 0, 0, 0, 1, 0, 18, 0, 0, 0, 5}
			if err != nil || !bytes.Equal(got, want) || c.Last.Close {
				t.Errorf("got %x, %v, want %x", got, err, want)
			}
			c.Get(kafka.KeyApiVersions, 4, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}, &message.ApiVersionsResponse{})
		})
	}
	t.Run("truncated header", func(t *testing.T) {
		if _, err := NewFixture(t).Connect(PlainListener).Exchange(VersionsFrame(6, 1)[:10]); err == nil {
			t.Error("request succeeded, want an error")
		}
	})
}

func TestApiVersionsHeaderIsNeverFlexible(t *testing.T) {
	c := NewFixture(t).Connect(PlainListener)
	frame, err := c.Exchange(c.Frame(kafka.KeyApiVersions, 3, &message.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}))
	if err != nil || binary.BigEndian.Uint16(frame[4:]) != 0 || int(frame[6]) != len(message.APIs())+1 { // error 0, then the key count
		t.Errorf("got %x, %v", frame[:8], err)
	}
}

func TestUnsupportedRequestsCloseTheConnection(t *testing.T) {
	r := NewFixture(t)
	for _, c := range []struct {
		key     kafka.APIKey
		version int16
	}{{93, 0}, {500, 0}, {-1, 0}, {4, 0}, {56, 0}, {127, 0}, {0, 2}, {1, 3}, {3, 14}, {8, 1}, {3, -1}, {32767, 3}} {
		t.Run(fmt.Sprintf("%d version %d", c.key, c.version), func(t *testing.T) {
			frame := binary.BigEndian.AppendUint16(nil, uint16(c.key))
			frame = binary.BigEndian.AppendUint16(frame, uint16(c.version))
			if _, err := r.Connect(PlainListener).Exchange(append(frame, 0, 0, 0, 1, 0xff, 0xff, 0, 0, 0, 0)); err == nil {
				t.Error("request succeeded, want an error")
			}
		})
	}
	for api, want := range map[string]float64{"Produce": 1, "Fetch": 1, "Metadata": 2, "OffsetCommit": 1} {
		if got := testutil.ToFloat64(r.UnsupportedCounter().WithLabelValues(api)); got != want {
			t.Errorf("counted %v %s requests, want %v", got, api, want)
		}
	}
}

func TestBodiesThatDoNotDecode(t *testing.T) {
	bomb := binary.BigEndian.AppendUint32(nil, 1<<31-1)
	for _, c := range []struct {
		name    string
		version int16
		body    []byte
	}{
		{"truncated", 1, []byte{0, 0, 0, 9}},
		{"huge array length", 1, bomb},
		{"huge tag count", 9, []byte{0, 1, 0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f}},
		{"negative string length", 1, []byte{0, 0, 0, 1, 0xff, 0xfe}},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := NewFixture(t).Connect(PlainListener)
			frame := []byte{0, 3, 0, byte(c.version), 0, 0, 0, 1, 0xff, 0xff}
			if c.version >= 9 {
				frame = append(frame, 0)
			}
			if _, err := conn.Exchange(append(frame, c.body...)); err == nil {
				t.Error("request succeeded, want an error")
			}
		})
	}
}

// panicking returns a fixture whose Metadata handler calls do.
func panicking(t *testing.T, do func()) *Fixture {
	r := NewFixture(t)
	r.Route(kafka.KeyMetadata).SetHandler(func(*request.Call, []byte) (codec.Message, error) {
		do()
		return nil, nil
	})
	return r
}

func TestPanics(t *testing.T) {
	t.Run("in a handler", func(t *testing.T) {
		r := panicking(t, func() { panic("boom") })
		r.SetCrash(func(any) { t.Error("the panic was treated as fatal") })
		got, err := r.Connect(PlainListener).Try(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		if got.Message != nil || err == nil {
			t.Errorf("got response %v and error %v, want only an error", got.Message, err)
		}
		if got := testutil.ToFloat64(r.ErrorCounter().WithLabelValues("Metadata", "UNKNOWN_SERVER_ERROR")); got != 1 {
			t.Errorf("%v were counted", got)
		}
		logged := r.Lines.FilterMessage("request panicked").All()
		if len(logged) != 1 || !strings.Contains(fmt.Sprint(logged[0].ContextMap()["stack"]), "mux_test.go") {
			t.Errorf("got %v", logged)
		}
	})
	t.Run("in a metadata commit", func(t *testing.T) {
		var crashed any
		r := panicking(t, nil)
		r.Route(kafka.KeyMetadata).SetHandler(func(c *request.Call, _ []byte) (codec.Message, error) {
			_ = c.Update(func(*metadata.Draft) error { panic("inconsistent state") })
			return nil, nil
		})
		r.SetCrash(func(cause any) { crashed = cause })
		_, err := r.Connect(PlainListener).Try(kafka.KeyMetadata, 1, &message.MetadataRequest{})
		if fmt.Sprint(crashed) != "inconsistent state" || err == nil {
			t.Errorf("crashed with %v, %v", crashed, err)
		}
	})
}

func TestRequestMetrics(t *testing.T) {
	r := NewFixture(t)
	c := r.Connect(PlainListener)
	c.Get(kafka.KeyMetadata, 9, &message.MetadataRequest{Topics: Named("x", "y", "a b")}, &message.MetadataResponse{})
	c.Get(kafka.KeyDescribeCluster, 0, &message.DescribeClusterRequest{}, &message.DescribeClusterResponse{})
	var found []string
	families, err := r.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "kaasd_request") {
			continue
		}
		for _, m := range f.GetMetric() {
			if v := m.GetCounter().GetValue(); v > 0 {
				found = append(found, fmt.Sprintf("%s %s %v", f.GetName(), m.GetLabel()[len(m.GetLabel())-1].GetValue(), v))
			}
			if n := m.GetHistogram().GetSampleCount(); n > 0 {
				found = append(found, fmt.Sprintf("%s %s %v", f.GetName(), m.GetLabel()[0].GetValue(), n))
			}
		}
	}
	expect := []string{
		"kaasd_request_duration_seconds DescribeCluster 1", "kaasd_request_duration_seconds Metadata 1",
		"kaasd_request_errors_total INVALID_TOPIC_EXCEPTION 1", "kaasd_request_errors_total UNKNOWN_TOPIC_OR_PARTITION 2",
		"kaasd_requests_total DescribeCluster 1", "kaasd_requests_total Metadata 1",
	}
	if diff := cmp.Diff(expect, found); diff != "" {
		t.Error(diff)
	}
}

func TestRequestDurationExcludesLongPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewFixture(t)
		id := r.Topic("orders", 1).ID
		start := time.Now()
		r.Connect(PlainListener).Send(kafka.KeyFetch, 13, LongPoll(id, 0, time.Hour, 1))
		if got := time.Since(start); got != time.Hour {
			t.Fatalf("the fetch waited for %v, want 1h", got)
		}
		families, err := r.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if sum := m.GetHistogram().GetSampleSum(); f.GetName() == "kaasd_request_duration_seconds" && sum != 0 {
					t.Errorf("%v: got a duration of %g s, want 0", m.GetLabel(), sum)
				}
			}
		}
		if n := r.Metric("kaasd_request_duration_seconds", "api=Fetch"); n != 1 {
			t.Errorf("%g fetches are counted", n)
		}
	})
}

func TestQuotaClientFollowsTheClientID(t *testing.T) {
	r := NewFixture(t)
	s := r.Connect(PlainListener).Session.(*request.Session)
	a := s.QuotaClient("a")
	if s.QuotaClient("a") != a || s.QuotaClient("") == a || s.QuotaClient("a") == nil {
		t.Error("the cached quota client does not follow the client ID")
	}
}

func TestDisconnectIsNoServerError(t *testing.T) {
	r := NewFixture(t)
	for _, cause := range []error{context.Canceled, io.ErrUnexpectedEOF} {
		r.Route(kafka.KeyMetadata).SetHandler(func(c *request.Call, _ []byte) (codec.Message, error) {
			c.Code(fmt.Errorf("read: %w", cause))
			return &message.MetadataResponse{}, nil
		})
		r.Connect(PlainListener).Send(kafka.KeyMetadata, 1, &message.MetadataRequest{})
	}
	if got := testutil.ToFloat64(r.ErrorCounter().WithLabelValues("Metadata", "UNKNOWN_SERVER_ERROR")); got != 1 {
		t.Errorf("got %v errors, want only the one that is no disconnect", got)
	}
}
