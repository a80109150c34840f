package kube

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"strings"

	"kaasd/internal/input/clientfile"
)

// endpoint is where client files connect and whom they trust, in a form that is small enough to cache.
type endpoint struct {
	address string // empty without client files
	tls     bool
	cas     [sha256.Size]byte
}

// certificates returns only the certificates of ca.crt, because a combined file also holds a private key.
func (s *secret) certificates() string {
	var text strings.Builder
	for block, rest := pem.Decode(s.Data[caKey]); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			text.Write(pem.EncodeToMemory(block))
		}
	}
	return text.String()
}

// readEndpoint needs a Secret that is not trimmed yet.
func (s *secret) readEndpoint() *endpoint {
	return &endpoint{
		address: string(s.Data["bootstrap.servers"]),
		tls:     bytes.Contains(s.Data["client.properties"], []byte("security.protocol=SASL_SSL")),
		cas:     sha256.Sum256([]byte(s.certificates())),
	}
}

// warnOfClientFiles records in outcomes which generated Secrets have client files that may not work.
// kaasd-sync cannot renew them, because its Role may change only the credentials Secret.
func warnOfClientFiles(outcomes []outcome, secrets map[string]*secret, brokers clientfile.Login) {
	if brokers.Bootstrap == "" {
		return
	}
	cas := sha256.Sum256([]byte(brokers.CAs))
	for i, o := range outcomes {
		s := secrets[o.secret]
		generated := s != nil && o.user.spec.password == secretKey{}
		if !generated || s.endpoint == nil || s.endpoint.address == "" {
			continue
		}
		var differences []string
		if s.endpoint.address != brokers.Bootstrap || s.endpoint.tls != brokers.TLS {
			differences = append(differences, fmt.Sprintf("another address than %s://%s", brokers.Protocol(), brokers.Bootstrap))
		}
		if s.endpoint.cas != cas {
			differences = append(differences, "another CA than the brokers")
		}
		if len(differences) > 0 {
			outcomes[i].warning = problemf(reasonClientFilesOutdated,
				"Secret %q has %s (run the chart's scripts/renew-client-files.sh; see docs/kubernetes.md#procedures)", o.secret, strings.Join(differences, " and "))
		} else if warning := brokers.EnvWarning(); warning != "" {
			outcomes[i].warning = problemf(reasonClientEnvTooLarge, "in client.env of Secret %q, %s", o.secret, warning)
		}
	}
}
