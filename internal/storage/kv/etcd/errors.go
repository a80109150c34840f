package etcd

import (
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kaasd/internal/storage/kv"
)

var (
	// errUnavailable marks the errors that another member might not return.
	errUnavailable  = errors.New("unavailable")
	errOtherCluster = errors.New("the member belongs to another etcd cluster")
)

// translate classifies the error of a gRPC call and adds the fix, if one is known.
func translate(err error) error {
	switch known := rpctypes.Error(err); {
	case errors.Is(err, errUnavailable), errors.Is(err, errPasswordFile):
		return err
	case errors.Is(known, rpctypes.ErrAuthFailed):
		return fmt.Errorf("%w (check cluster.etcd.user and cluster.etcd.password.file)", known)
	case errors.Is(known, rpctypes.ErrLeaseNotFound):
		return kv.ErrLeaseExpired
	case errors.Is(known, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w (compact and defragment etcd, then run etcdctl alarm disarm)", known)
	case errors.Is(known, rpctypes.ErrUserEmpty), errors.Is(known, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w (cluster.etcd.user, or else the common name in cluster.etcd.cert.file, must be an etcd user with access to cluster.prefix)", known)
	}
	st := status.Convert(err)
	switch st.Code() {
	case codes.InvalidArgument, codes.OutOfRange, codes.ResourceExhausted:
		return errors.New(st.Message())
	default:
		return fmt.Errorf("%w: %s", errUnavailable, describe(st.Message()))
	}
}

// describe removes gRPC's wrapping from a connection error and adds a hint.
func describe(message string) string {
	if inner, ok := strings.CutPrefix(message, `connection error: desc = "`); ok {
		message = strings.NewReplacer("transport: ", "", "Error while dialing: ", "", `\"`, `"`).Replace(strings.TrimSuffix(inner, `"`))
	}
	has := func(text string) bool { return strings.Contains(message, text) }
	switch {
	case has("x509:"):
		return message + " (check the host name and cluster.etcd.ca.file)"
	// A server that rejects the handshake closes the connection, often before its reason arrives.
	case has("preface"), has("handshake failed"), has("failed to write"), has("write tcp"):
		return message + " (check the port, the choice of http or https, and cluster.etcd.cert.file)"
	}
	return message
}
