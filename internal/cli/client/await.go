package client

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"kaasd/internal/cli/exit"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

// BrokerAddresses returns the host:port of each live broker on the listener of c.
func (c *Cluster) BrokerAddresses(ctx context.Context) (addresses []string, err error) {
	brokers, err := c.admin().ListBrokers(ctx)
	for _, b := range brokers {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return addresses, c.RequestError("the metadata request", err)
}

// AwaitLogin logs in to one broker as another SCRAM user until that succeeds or ctx ends. It backs
// off, because a broker limits the failed logins from one address.
func (c *Cluster) AwaitLogin(ctx context.Context, address, user, password string, mechanisms []kafka.ScramMechanism) error {
	s := c.settings
	s.address = address
	s.login = login{user: user, password: password}
	for _, m := range mechanisms {
		s.login.mechanisms = append(s.login.mechanisms, m.String())
	}
	var last error
	for delay := 250 * time.Millisecond; ; delay *= 2 {
		other, err := s.connect(ctx)
		if err == nil {
			other.Close()
			return nil
		}
		if last == nil || ctx.Err() == nil { // prefer the broker's reason to our own deadline
			last = err
		}
		mayPass := errors.Is(err, kerr.SaslAuthenticationFailed) || exit.Code(err) == exit.Unreachable
		if !mayPass || !ctxtime.Sleep(ctx, delay) {
			return last
		}
	}
}
