// Package peer carries calls between the brokers of a cluster: transaction
// markers and verification, share state, and quota reports. The calls bypass
// the Kafka listeners, so no client quota or ACL applies to them. [Node.Hold] tells
// a crashed broker from a silent one.
//
// # Authentication
//
// Each process creates a self-signed certificate, keeps the key in memory and
// publishes the certificate's SHA-256 fingerprint in its registration. A caller
// accepts only the fingerprint of the broker it calls. A server accepts only
// fingerprints of registered brokers, at the handshake and again for each
// request. Write access to etcd is therefore what makes a process a member.
//
// # Format
//
// A call is POST /v1/NAME over HTTP/2 and TLS 1.3. The request body is one gob
// value. Status 200 carries the gob-encoded response, and status 409 the error
// code and message of a handler that failed. Any other status carries a line of
// text. Gob keeps client-supplied names that are not UTF-8 intact and ignores
// unknown fields, so a field can be added without a new version.
//
// # Delivery
//
// Call does not retry. After [ErrUnavailable] the handler may have run, may
// never run, or may still run after later calls.
package peer
