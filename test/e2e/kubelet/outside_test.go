//go:build e2e && linux

package kubelet

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/test/harness/kubelet"
)

// outsideListener stands in for the load balancers of the guide's outside listener, and for DNS
// records that point at them. Like such records, it does not follow a Service that is created again.
type outsideListener struct {
	roots     *x509.CertPool
	nodePorts map[string]string // by advertised host
}

// outsideValues creates the certificate of the guide's outside listener, and returns its values for a cluster.
func (s *site) outsideValues() string {
	s.Run(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kafka -out outside.crt -keyout outside.key \
			-addext subjectAltName=DNS:kafka.example,DNS:kafka-0.example,DNS:kafka-1.example,DNS:kafka-2.example,DNS:kafka-3.example
		kubectl -n kafka create secret tls kaasd-tls --cert outside.crt --key outside.key`)
	return strings.Replace(s.block(chartGuide, "type: LoadBalancer"), "kafka.example", "kafka-$(POD_INDEX).example", 1)
}

// findOutsideListener notes the node port behind each name.
func (s *site) findOutsideListener() outsideListener {
	nodePort := func(service string) string {
		return s.Run("kubectl -n kafka get service " + service + " -o 'jsonpath={.spec.ports[0].nodePort}'")
	}
	o := outsideListener{roots: x509.NewCertPool(), nodePorts: map[string]string{"kafka.example": nodePort("kaasd-external")}}
	o.roots.AppendCertsFromPEM([]byte(s.read("outside.crt")))
	for i := range brokers {
		o.nodePorts[fmt.Sprintf("kafka-%d.example", i)] = nodePort(fmt.Sprint("kaasd-external-", i))
	}
	return o
}

func (o outsideListener) options() []kgo.Opt {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := strings.Cut(address, ":")
		port, ok := o.nodePorts[host]
		if !ok {
			return nil, fmt.Errorf("an outside client cannot reach %s", address)
		}
		dialer := tls.Dialer{Config: &tls.Config{RootCAs: o.roots, ServerName: host}}
		return dialer.DialContext(ctx, network, net.JoinHostPort(kubelet.Address, port))
	}
	return []kgo.Opt{kgo.SeedBrokers("kafka.example:9094"), kgo.Dialer(dial)}
}
