// Package client connects commands to a Kafka cluster and to kaasd's HTTP
// endpoint. Its errors carry an exit code and name the flag or property to fix.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/exit"
	"kaasd/internal/ctxtime"
	"kaasd/internal/kafka"
)

const (
	// timeout limits connecting to a cluster, and each HTTP request.
	timeout = 5 * time.Second
	// maxDisconnects is the number of connections closed without a response
	// after which the listener is assumed to use another security protocol.
	maxDisconnects = 3
)

// Cluster is a connection to any Kafka cluster. The caller must close it.
type Cluster struct {
	*kgo.Client
	Address string // the comma-separated bootstrap servers, or the name of the pinned broker
	Pinned  *int32 // see Pin
	via     *int32 // see Via

	// AllowEmpty lets Fetch pass offsets for which the leader has returned nothing for 30 s.
	AllowEmpty bool

	settings      settings // of Connect, with only the mechanism that was accepted
	produceErrors *produceErrors
	throttles     *throttles
}

// Connect connects and authenticates. If the options allow several SASL
// mechanisms, it tries each, because the user may have credentials for only one.
func Connect(ctx context.Context, o Options, extra ...kgo.Opt) (*Cluster, error) {
	s, err := o.resolve()
	if err != nil {
		return nil, err
	}
	extra = slices.Clip(extra)
	if o.ForStatus { // not by the client ID, which quotas and the policy may select
		extra = append(extra, kgo.SoftwareNameAndVersion(kafka.StatusClient, "1"))
	}
	s.notef = o.Warnf
	return s.connect(ctx, extra...)
}

func (s settings) connect(ctx context.Context, extra ...kgo.Opt) (*Cluster, error) {
	opts := []kgo.Opt{kgo.ClientID(s.clientID), kgo.RequestTimeoutOverhead(timeout), kgo.RetryTimeout(2 * timeout)}
	opts = append(opts, extra...)
	if len(s.login.mechanisms) == 0 {
		return s.dial(ctx, opts)
	}
	if s.login.oauth != nil {
		// Otherwise a failure of the provider would look like one of the broker.
		if _, err := s.login.oauth.token(); err != nil {
			return nil, err
		}
	}
	var failed, unsupported error
	for _, name := range s.login.mechanisms {
		attempt := s
		attempt.login.mechanisms = []string{name}
		c, err := attempt.dial(ctx, append(slices.Clip(opts), kgo.SASL(s.login.mechanism(name))))
		switch {
		case errors.Is(err, kerr.SaslAuthenticationFailed):
			failed = cmp.Or(failed, err)
		case errors.Is(err, kerr.UnsupportedSaslMechanism):
			unsupported = cmp.Or(unsupported, err)
		default:
			return c, err
		}
	}
	if failed == nil {
		return nil, unsupported
	}
	if s.login.oauth != nil {
		return nil, exit.Errorf(exit.Rejected, "%s rejected the token of client %q: SASL_AUTHENTICATION_FAILED "+
			"(check the token's audience, issuer and scope; the broker's log names the cause)", s.address, s.login.user)
	}
	if s.login.password != strings.TrimSpace(s.login.password) {
		failed = fmt.Errorf("%w; the password starts or ends with whitespace", failed)
	}
	return nil, fmt.Errorf("authentication failed for user %q: %w", s.login.user, failed)
}

func (s settings) dial(ctx context.Context, opts []kgo.Opt) (*Cluster, error) {
	if s.notef != nil {
		opts = append(slices.Clip(opts), kgo.WithHooks(&throttleNote{notef: s.notef}))
	}
	observed := newProduceErrors()
	announced := &throttles{}
	opts = append(slices.Clip(opts), observed.dialer(s.tls, announced), kgo.WithHooks(observed, announced))
	c, err := Dial(ctx, s.address, opts...)
	if err != nil {
		return nil, err
	}
	c.settings = s
	c.produceErrors = observed
	c.throttles = announced
	return c, nil
}

// Dial creates a client with the given options and waits until a broker responds.
func Dial(ctx context.Context, address string, opts ...kgo.Opt) (*Cluster, error) {
	var progress connectProgress
	opts = append(slices.Clip(opts), kgo.SeedBrokers(strings.Split(address, ",")...), kgo.WithHooks(&progress))
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, exit.Usagef("%s: %w", address, err)
	}
	c := &Cluster{Client: client, Address: address, produceErrors: newProduceErrors(), throttles: &throttles{}}
	if err := c.waitReachable(ctx, &progress); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// waitReachable retries until the timeout, because the broker may be starting.
// It does not retry SASL and TLS failures.
func (c *Cluster) waitReachable(parent context.Context, progress *connectProgress) error {
	ctx, cancel := context.WithTimeout(parent, timeout)
	defer cancel()
	var last error
	for disconnects := 0; ; {
		err := c.ping(ctx)
		if err == nil {
			return nil
		}
		if _, ok := errors.AsType[*kerr.Error](err); ok {
			return WithRemedy(c.RequestError("the login", err), takesNoLogin, kerr.IllegalSaslState)
		}
		if isHTTPResponse(err) {
			return errSpeaksHTTP(c.Address)
		}
		if reason := explainTLSError(err); reason != "" {
			return exit.Errorf(exit.Unreachable, "cannot reach %s: %s", c.Address, reason)
		}
		if isDisconnect(err) {
			if disconnects++; disconnects == maxDisconnects {
				return exit.Errorf(exit.Unreachable, "%s %s", c.Address, c.explainDisconnect(progress))
			}
		}
		// Prefer an earlier error to one caused by our own deadline.
		if last == nil || ctx.Err() == nil && !isTimeout(err) {
			last = err
		}
		if !ctxtime.Sleep(ctx, 200*time.Millisecond) {
			break
		}
	}
	// An HTTP server waits for the end of a line, which a Kafka request may not have.
	if progress.accepted.Load() && !progress.ready.Load() {
		if address := c.findHTTP(parent); address != "" {
			return errSpeaksHTTP(address)
		}
	}
	return exit.Errorf(exit.Unreachable, "cannot reach %s in %v%s", c.Address, timeout, c.explainTimeout(progress, last))
}

func (c *Cluster) admin() *kadm.Client { return kadm.NewClient(c.Client) }

// Allows reports whether the client may describe the cluster and perform op on it. It is false
// if the broker does not say.
func (c *Cluster) Allows(ctx context.Context, op kmsg.ACLOperation) bool {
	req := kmsg.DescribeClusterRequest{IncludeClusterAuthorizedOperations: true, EndpointType: 1}
	resp, err := req.RequestWith(ctx, c.Client)
	return err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations&(1<<op) != 0
}

// ID returns the cluster ID.
func (c *Cluster) ID(ctx context.Context) (string, error) {
	metadata, err := c.admin().BrokerMetadata(ctx)
	return metadata.Cluster, c.RequestError("the metadata request", err)
}
