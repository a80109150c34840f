package client

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
)

// holdConnection responds to ApiVersions at most, and then to nothing.
func holdConnection(conn net.Conn, responds bool) {
	defer conn.Close()
	request := make([]byte, 1024)
	for {
		if _, err := conn.Read(request); err != nil {
			return
		}
		if !responds || kmsg.Key(request[5]) != kmsg.ApiVersions {
			continue
		}
		resp := kmsg.ApiVersionsResponse{Version: int16(request[7]), ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: 3, MaxVersion: 9}}}
		body := resp.AppendTo(request[8:12:12])
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
	}
}

func TestHeldConnectionNamesALimit(t *testing.T) {
	for responds, want := range map[bool]string{true: "a limit on request time probably throttles it", false: LimitHint} {
		synctest.Test(t, func(t *testing.T) {
			_, err := Dial(t.Context(), "broker:9092", kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go holdConnection(server, responds)
				return client, nil
			}))
			checkError(t, err, exit.Unreachable, want)
		})
	}
	checkError(t, new(Cluster).RequestError("it", context.DeadlineExceeded), exit.Unreachable, LimitHint)
}

func TestThrottleIsNotedOnceIfTheCommandWaits(t *testing.T) {
	for _, tt := range []struct {
		throttles      int
		throttle, wait time.Duration
		want           int32
	}{
		{1, time.Minute, 0, 0},
		{1, time.Millisecond, time.Minute, 0},
		{3, time.Minute, time.Minute, 1},
		{20, 100 * time.Millisecond, 100 * time.Millisecond, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var notes atomic.Int32
			n := throttleNote{notef: func(string, ...any) { notes.Add(1) }}
			for range tt.throttles {
				n.OnBrokerThrottle(kgo.BrokerMetadata{}, tt.throttle, true)
				time.Sleep(tt.wait)
			}
			n.OnClientClosed(nil)
			time.Sleep(time.Minute)
			if got := notes.Load(); got != tt.want {
				t.Errorf("%+v: got %d notes", tt, got)
			}
		})
	}
}
