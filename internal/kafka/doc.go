// Package kafka defines the protocol types that all other packages share: error codes,
// API keys, principals, ACLs, topics, quota entities and SCRAM credentials. It uses
// Kafka's names, does no I/O and imports only the standard library.
package kafka
