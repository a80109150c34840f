package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/exit"
)

// RequestError classifies the result of a request as success (nil), a rejection
// or a missing response.
func (c *Cluster) RequestError(request string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*kadm.ErrAndMessage](err); ok {
		return c.rejection(request, e.Err, e.ErrMessage)
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return exit.Errorf(exit.Unreachable, "%s did not respond to %s: %w", c.Address, request, err)
	}
	message := ""
	if full := err.Error(); !strings.HasPrefix(full, code.Message) {
		message = strings.TrimSuffix(full, ": "+code.Error())
	}
	return c.rejection(request, code, message)
}

// rejection reports a Kafka error code with the broker's message, or with the
// code's description if there is no message.
func (c *Cluster) rejection(request string, err error, message string) error {
	code, _ := errors.AsType[*kerr.Error](err)
	code = cmp.Or(code, kerr.UnknownServerError)
	text := fmt.Sprintf("%s rejected %s: %s: %s%s", c.Address, request, code.Message, cmp.Or(message, code.Description), rejectionHint(code, message))
	return exit.Wrap(exit.Rejected, &rejectionError{text, code})
}

// reachedLimit names tenant describe first, because a team has neither the log nor the HTTP port.
const reachedLimit = "has reached a limit or a budget; kaasd tenant describe, the broker's log and kaasd quota top name it)"

// rejectionHint returns the remedy that the broker's message lacks, or "".
func rejectionHint(code *kerr.Error, message string) string {
	switch {
	case code == kerr.ClusterAuthorizationFailed && strings.Contains(message, " is in a namespace"):
		return "" // no ACL helps
	case code == kerr.ClusterAuthorizationFailed && strings.Contains(message, " has no permission for "):
		return " (add an ACL or use a super user; a tenant's admin manages only its own members and names, not its limits)"
	case code == kerr.ClusterAuthorizationFailed && strings.Contains(message, "tenant"):
		return "" // the message states the rule for a tenant's admin
	case code == kerr.ClusterAuthorizationFailed:
		return " (describing quotas requires DescribeConfigs on the cluster and changing them requires AlterConfigs; " +
			"ACLs and users require Describe and Alter; add an ACL or use a super user)"
	case code == kerr.SecurityDisabled && !strings.Contains(message, "authorizer.class.name"):
		return " (set authorizer.class.name on the broker)"
	case code == kerr.SaslAuthenticationFailed:
		return " (check the user name, password and SASL mechanism; repeated failures are rate-limited)"
	case code == kerr.PolicyViolation && message == "": // franz-go drops the message of a Produce response
		return " (on kaasd, the topic's tenant " + reachedLimit
	case message == "" && (code == kerr.InvalidTopicException || code == kerr.InvalidGroupID): // Metadata and OffsetFetch have none
		return " (check the name's characters and length; in a kaasd namespace, leave out the tenant's prefix)"
	case code == kerr.InvalidCommitOffsetSize: // an OffsetCommit response has no message
		return " (on kaasd, the group's tenant " + reachedLimit
	}
	return ""
}

type rejectionError struct {
	text string
	code error
}

func (e *rejectionError) Error() string { return e.text }
func (e *rejectionError) Unwrap() error { return e.code }

const disconnectReason = "closed the connection and probably requires authentication or TLS " +
	"(use --command-config, --sasl-user with --sasl-password-file, or --tls-ca)"

func isDisconnect(err error) bool {
	_, ok := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return ok || strings.Contains(err.Error(), "EOF")
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout() || errors.Is(err, context.DeadlineExceeded)
}

// isDown reports whether nothing accepted the connection or responded in time.
func isDown(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial" || errors.Is(err, context.DeadlineExceeded)
}

// explainDialError returns the suffix of a "cannot reach" message.
func explainDialError(err error) string {
	const hint = " (check that the broker is running, or set --bootstrap-server)"
	switch _, dns := errors.AsType[*net.DNSError](err); {
	case dns:
		return ": no such host" + hint
	case isDown(err):
		return hint
	case isDisconnect(err):
		return ": the broker " + disconnectReason
	}
	return ": " + err.Error() + hint
}

// explainTLSError describes a failed handshake. It returns "" for other errors.
func explainTLSError(err error) string {
	if e, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return explainCertificateError(e, "--tls-ca")
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return "the listener does not use TLS (check the port and security.protocol)"
	}
	if _, ok := errors.AsType[tls.AlertError](err); ok || strings.Contains(err.Error(), "remote error: tls:") {
		return err.Error() + " (if the listener requires a client certificate, set ssl.keystore.location in --command-config)"
	}
	return ""
}

func explainCertificateError(err *tls.CertificateVerificationError, caFlag string) string {
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Sprintf("%v (the broker needs a certificate that names %s in subjectAltName)", err, e.Host)
	}
	if _, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
		return err.Error()
	}
	return fmt.Sprintf("%v (pass the CA certificate with %s)", err, caFlag)
}
