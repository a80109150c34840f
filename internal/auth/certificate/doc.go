// Package certificate parses TLS key pairs and CAs in PEM, PKCS12 and JKS format,
// and reloads those of the Kafka listeners.
//
// A Store publishes an immutable tls.Config for each ClientAuth policy. Handshakes
// read it without a lock, and reloads do not affect established connections. With
// several key pairs, a handshake uses the first that suits the client's server
// name and algorithms, or else the first.
//
// Guarantees:
//
//   - All files are applied together. If one is missing or invalid, the previous
//     set stays active, and the log, the metrics and Status report the error.
//   - A reload rejects a new certificate outside its validity period, and a new CA
//     bundle with no valid CA. One that is not yet valid is retried when it becomes
//     valid. At startup these problems are only logged, so that listeners without
//     TLS still come up.
//   - Unchanged files keep their tls.Config, so sessions can be resumed. Any change
//     invalidates all session tickets, so no client outlasts the removal of its CA.
//   - With every version of Go, the names in a client's chain consist of strings.
//   - Errors, logs and metrics contain no key or password.
package certificate
