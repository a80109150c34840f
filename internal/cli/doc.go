// Package cli implements the kaasd program. It has the root command, the help and the completion.
//
// Each family of commands has a package, such as quotacmd. A family imports package app, which has
// what they share, and no other family. A command parses its flags, calls a subpackage or a lower
// layer, and prints the result.
//
// Results go to stdout, as a table or as one JSON document. Notes, prompts and
// errors go to stderr. Errors carry their exit code (see package exit). Commands
// that use the Kafka protocol work with any Kafka cluster, unless they manage
// what only kaasd has, such as tenants. Commands that depend on the HTTP endpoint
// need kaasd. Others, such as "quota set", use it only if it is there.
package cli
