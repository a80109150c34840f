package cli

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"kaasd/internal/cli/exit"
)

// replacing returns b behind a relay that replaces a text in the responses with one of the same length.
func (b sharedBroker) replacing(old, next string) sharedBroker {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	b.check(err)
	b.t.Cleanup(func() { listener.Close() })
	relayed := b
	relayed.address = listener.Addr().String()
	advertised := func(address string) string {
		return string(binary.BigEndian.AppendUint32([]byte("localhost"), uint32(netip.MustParseAddrPort(address).Port())))
	}
	replacer := strings.NewReplacer(old, next, advertised(b.address), advertised(relayed.address))
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go relayReplacing(conn, b.address, replacer)
		}
	}()
	return relayed
}

// relayReplacing ends when either side closes its connection.
func relayReplacing(conn net.Conn, address string, replacer *strings.Replacer) {
	defer conn.Close()
	upstream, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		defer upstream.Close()
		io.Copy(upstream, conn)
	}()
	for {
		var frame bytes.Buffer
		if _, err := io.CopyN(&frame, upstream, 4); err != nil {
			return
		}
		io.CopyN(&frame, upstream, int64(binary.BigEndian.Uint32(frame.Bytes())))
		io.WriteString(conn, replacer.Replace(frame.String()))
	}
}

func TestTenantOfALaterReleaseStopsOnlyItsOwnChanges(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("shop", "")
	b.createTenant("web", "--namespace --max-groups 98765")
	file := writeFile(t, tenantsOf("name: web, namespace: true"))
	const cause = `cannot read all of tenant web: .*max_g.* \(use the broker's version`
	withNewKey := b.replacing("web.max_groups", "web.max_gizmos")
	withNewValue := b.replacing("98765", "a lot")
	for _, later := range []sharedBroker{withNewKey, withNewValue} {
		later.want("tenant list", "warning: "+cause, `\nshop `, `\nweb .* yes `)
		later.want("tenant describe shop", "tenant shop, on 1 broker")
		later.must("tenant set shop --produce 1MiB")
		later.must("tenant set shop --unset produce")
		for _, command := range []string{
			"tenant set web --produce 1MiB", "tenant apply " + file, "tenant delete web --yes", "tenant export",
			"user add web.app --generate --restricted --client-properties DIR/app.properties",
		} {
			later.wantError(command, exit.Failed, "kaasd: "+cause)
		}
	}
	b.want("tenant export", "max_groups: 98765")
	b.wantWithout("tenant export", "produce", "restricted")
}
