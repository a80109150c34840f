//go:build e2e

package goodput

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/auth/certificate/certificatetest"
	"kaasd/internal/codec/record"
	"kaasd/test/harness"
	"kaasd/test/harness/link"
	"kaasd/test/harness/sandbox"
	"kaasd/test/soak"
)

// Unlike loopback, a link has small packets, and a FIN need not arrive with the last byte of a request.
func TestAbandonedRequestsAcrossALink(t *testing.T) {
	soak.Only(t)
	if !sandbox.Enter(t) {
		return
	}
	far := link.New(t, link.Options{RoundTrip: 2 * time.Millisecond, Mbit: 200})
	ca := certificatetest.NewAuthority(t, "link")
	policy := writeFile(t, "policy.yaml", "version: 1\nquotas: [{user: ANONYMOUS, produce: 1MiB}]")
	for _, useTLS := range []bool{false, true} {
		for _, inFlight := range []int{1, 2} {
			t.Run(fmt.Sprintf("TLS %t with %d in flight", useTLS, inFlight), func(t *testing.T) {
				secure := link.FreeAddress()
				b := harness.NewBroker(harness.Binary(t), t.TempDir(), append(tlsFlags(t, ca, secure), "--quota-policy-file="+policy)...)
				b.Address = link.FreeAddress()
				addListener(b, "SSL", secure)
				b.Run(t)
				abandonRequests(t, b, inFlight, func() net.Conn {
					if !useTLS {
						return dialBuffered(t, far, b.Address)
					}
					return tls.Client(dialBuffered(t, far, secure), &tls.Config{RootCAs: certificatetest.Pool(ca), ServerName: "localhost"})
				})
			})
		}
	}
}

// dialBuffered returns a connection whose kernel takes whole requests that the broker does not read.
func dialBuffered(t *testing.T, far *link.Link, address string) net.Conn {
	c, err := far.Dial(address)
	harness.Must(t, err)
	t.Cleanup(func() { c.Close() })
	harness.Must(t, c.SetDeadline(time.Now().Add(harness.Timeout)))
	raw, err := c.(*net.TCPConn).SyscallConn()
	harness.Must(t, err)
	harness.Must(t, raw.Control(func(fd uintptr) {
		err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUFFORCE, 2<<20)
	}))
	harness.Must(t, err)
	return c
}

// abandonRequests causes a debt of 8 s. Then 24 producers send requests and leave, before two more arrive.
func abandonRequests(t *testing.T, b *harness.Broker, inFlight int, dial func() net.Conn) {
	const served, leaving = 17, 24
	harness.CreateTopic(t, []string{b.Address}, "t", 1, nil)
	request := func(size int) []byte {
		batch := record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, make([]byte, size)).Batch()
		return harness.ProduceFrame(time.Minute, batch, "t", 0)
	}
	produce := func(frames []byte) time.Duration {
		start := time.Now()
		harness.Must(t, harness.NewConn(dial()).Produce(frames))
		return time.Since(start)
	}
	large := request(500_000)
	first := harness.NewConn(dial())
	for range 2 { // the second request exceeds the burst
		harness.Must(t, first.Produce(request(1_000_000)))
	}
	for range served - 1 {
		produce(large)
	}
	for range leaving {
		c := harness.NewConn(dial())
		named := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
		harness.Must(t, c.RoundTrip(named, &kmsg.ApiVersionsResponse{}))
		_, err := c.Write(bytes.Repeat(large, inFlight))
		harness.Must(t, err)
		_ = c.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		_, _ = c.Read(make([]byte, 1)) // with an unread session ticket, Close would send a reset
		harness.Must(t, c.Close())
	}
	if took := produce(request(200)); took > 2*time.Second {
		t.Errorf("a small request took %v, want no wait for the debt", took)
	}
	took := produce(large)
	t.Logf("the next producer waited %v", took)
	if took > 12*time.Second {
		t.Errorf("the next producer waited %v, want only the debt", took)
	}
	// That producer was the newest, so it has passed most of those that left.
	const series = `kaasd_tenant_abandoned_requests_total{pool="",user="ANONYMOUS",waited_for="quota"}`
	want := float64(leaving * inFlight)
	if err := b.WaitUntil(func() bool { return b.Metrics(t)[series] == want }); err != nil {
		t.Errorf("got %g abandoned requests, want %g: %v", b.Metrics(t)[series], want, err)
	}
	stored := &outcome{distinct: map[string]bool{}}
	stored.addStored(t, target{plain: b.Address}, "t")
	if got, want := len(stored.distinct)+stored.copies, served+3; got != want {
		t.Errorf("%d records are stored, want the %d that were acknowledged", got, want)
	}
}
