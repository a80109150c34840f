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

// advertisedHint explains a failed dial after the bootstrap address has responded.
const advertisedHint = "check that this broker is running, and that its advertised.listeners can be reached from here"

// RequestError classifies the result of a request as success (nil), a rejection
// or a missing response.
func (c *Cluster) RequestError(request string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*kgo.ErrGroupSession](err); ok {
		err = e.Err // its own text would pass for the broker's message
	}
	if e, ok := errors.AsType[*kgo.ErrDataLoss](err); ok {
		return fmt.Errorf("%s lost records of %s-%d: its log was truncated below offset %d", c.Address, e.Topic, e.Partition, e.ConsumedTo)
	}
	if e, ok := errors.AsType[*kadm.ErrAndMessage](err); ok {
		return c.rejection(request, e.Err, e.ErrMessage)
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		switch advertised := c.unconnected(); {
		case errors.Is(err, context.Canceled):
		case isDialError(err):
			err = fmt.Errorf("%w (%s)", err, advertisedHint)
		case advertised != "":
			err = fmt.Errorf("%w (no connection to %s: check advertised.listeners, and the limits in kaasd tenant describe)",
				err, advertised)
		default:
			err = fmt.Errorf("%w (%s)", err, LimitHint)
		}
		return exit.Errorf(exit.Unreachable, "%s did not respond to %s: %w", c.Address, request, err)
	}
	message := ""
	if full := err.Error(); !strings.HasPrefix(full, code.Message) {
		message = strings.TrimSuffix(full, ": "+code.Error())
	} else if code == kerr.SaslAuthenticationFailed {
		_, message, _ = strings.Cut(full, code.Error()+": ")
	}
	return c.rejection(request, code, message)
}

// rejection reports a Kafka error code with the broker's message, or with the
// code's description if there is no message.
func (c *Cluster) rejection(request string, err error, message string) error {
	code, _ := errors.AsType[*kerr.Error](err)
	code = cmp.Or(code, kerr.UnknownServerError)
	text := fmt.Sprintf("%s rejected %s: %s: %s", c.Address, request, code.Message, cmp.Or(message, code.Description))
	return exit.Wrap(exit.Rejected, &rejectionError{text, remedyFor(code, message), code})
}

type rejectionError struct {
	text   string
	remedy string // optional
	code   *kerr.Error
}

func (e *rejectionError) Error() string {
	if e.remedy == "" {
		return e.text
	}
	return e.text + " (" + e.remedy + ")"
}

func (e *rejectionError) Unwrap() error { return e.code }

const disconnectReason = "closed the connection and probably requires authentication or TLS " +
	"(use --command-config, --sasl-user with --sasl-password-file, or --tls-ca), " +
	"or a limit on connections is reached (max.connections, max.connections.per.ip, an IP quota or a tenant's max_connections)"

const takesNoLogin = "this listener takes no login; check the address, and that the broker was started with its configuration file"

func isDisconnect(err error) bool {
	_, ok := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return ok || strings.Contains(err.Error(), "EOF")
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout() || errors.Is(err, context.DeadlineExceeded)
}

// isDown reports whether nothing accepted the connection or responded in time.
func isDown(err error) bool { return isDialError(err) || errors.Is(err, context.DeadlineExceeded) }

func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// explainDialError returns the suffix of a "cannot reach" message.
func explainDialError(err error) string {
	const hint = " (check that the broker is running, or set --bootstrap-server)"
	switch _, dns := errors.AsType[*net.DNSError](err); {
	case dns:
		return ": no such host" + hint
	case isDown(err):
		return hint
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
