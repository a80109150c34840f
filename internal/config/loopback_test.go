package config

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/server"
)

func TestWarnsAboutNamesThatResolveOnlyToLoopback(t *testing.T) {
	hosts := map[string]string{"own": "::ffff:127.0.1.1 ::1", "both": "192.0.2.1 ::1", "LOCALHOST": "127.0.0.1", "127.0.1.1": "127.0.1.1"}
	lookup := func(_ context.Context, _, host string) (found []netip.Addr, err error) {
		for address := range strings.FieldsSeq(hosts[host]) {
			found = append(found, netip.MustParseAddr(address))
		}
		if found == nil {
			return nil, errors.New("no such host")
		}
		return found, nil
	}
	const problem = ": own resolves only to the loopback address 127.0.1.1, so other machines cannot connect "
	for host, want := range map[string][]string{
		"own": {
			"listener B" + problem + "(listen on :9092, and put the name in advertised.listeners)",
			"cluster.listen" + problem + "(listen on :9095, and put the name in cluster.advertise)",
			"http.listen" + problem + "(listen on :9404)",
		},
		"both": nil, "LOCALHOST": nil, "127.0.1.1": nil, "unknown": nil, "": nil,
	} {
		c := &Config{Broker: Default()}
		c.Listeners = []server.Listener{{Name: "A", Address: ":9091", Host: "own"}, {Name: "B", Address: host + ":9092"}}
		c.Cluster.Etcd.Endpoints = []string{"https://etcd:2379"}
		c.Cluster.Listen = host + ":9095"
		c.Cluster.Advertise = "own:9095"
		c.HTTP.Listen = host + ":9404"
		core, logs := observer.New(zap.WarnLevel)
		c.WarnAboutLoopback(t.Context(), zap.New(core), lookup)
		var got []string
		for _, e := range logs.All() {
			got = append(got, e.Message)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("host %q (-want +got):\n%s", host, diff)
		}
	}
}
