package certificate

import (
	"crypto/tls"
	"fmt"
	"slices"
)

// CheckClientNames fails a handshake if a subject or issuer in the client's chain has a value
// that crypto/x509 does not read as a string.
//
// crypto/x509 leaves that value out of the fields of pkix.Name. A subject with two common names
// would then match a tlsCN by the one that remains.
func CheckClientNames(state tls.ConnectionState) error {
	for _, c := range state.PeerCertificates {
		for _, attribute := range slices.Concat(c.Subject.Names, c.Issuer.Names) {
			if _, isString := attribute.Value.(string); !isString {
				return fmt.Errorf("failed to parse client certificate: the attribute %.64s of a name has an unsupported string type",
					attribute.Type)
			}
		}
	}
	return nil
}
