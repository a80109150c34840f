// Package webconfig protects the HTTP endpoints with TLS and basic authentication.
// It reads http.config.file, which has the format of Prometheus' exporter-toolkit.
//
// The file and the certificates it names are reloaded when they change. The
// previous version stays active if the new one is invalid, turns TLS on or off,
// or weakens access control; the last two require a restart.
//
// Failed logins are rate-limited like SASL logins. Errors and logs contain no
// password, hash or key.
//
// Unlike in exporter-toolkit, verifying client certificates requires client_ca_file, and the highest bcrypt
// cost is 14. An empty basic_auth_users, a client_allowed_sans without a value, and rate_limit are errors.
package webconfig
