package etcd

import (
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"kaasd/internal/kv"
)

var (
	// errUnavailable marks the errors that another member might not return.
	errUnavailable  = errors.New("unavailable")
	errOtherCluster = errors.New("the member belongs to another etcd cluster")
)

// translate classifies the error of a gRPC call and adds the fix, if one is known.
func translate(err error) error {
	switch known := rpctypes.Error(err); {
	case errors.Is(known, rpctypes.ErrLeaseNotFound):
		return kv.ErrLeaseExpired
	case errors.Is(known, rpctypes.ErrNoSpace):
		return fmt.Errorf("%w (compact and defragment etcd, then run etcdctl alarm disarm)", known)
	case errors.Is(known, rpctypes.ErrUserEmpty), errors.Is(known, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("%w (the common name in cluster.etcd.cert.file must be an etcd user with access to cluster.prefix)", known)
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
	switch {
	case strings.Contains(message, "unknown authority"):
		return message + " (check cluster.etcd.ca.file)"
	case strings.Contains(message, "remote error: tls"):
		return message + " (check cluster.etcd.cert.file)"
	case strings.Contains(message, "server preface"), strings.Contains(message, "handshake failed") && !strings.Contains(message, "x509"):
		return message + " (is this etcd's client port, with the right choice of http or https?)"
	}
	return message
}
