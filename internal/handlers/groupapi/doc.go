// Package groupapi serves FindCoordinator, and the APIs of classic, consumer, share and streams
// groups and of their offsets, including TxnOffsetCommit. It authorizes the requests and converts
// them for package group, which holds all state. ShareFetch and ShareAcknowledge are in package
// fetch.
package groupapi
