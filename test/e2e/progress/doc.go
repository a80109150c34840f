// Package progress checks with real clients that a fetch quota starves no partition. Other
// end-to-end tests can run CheckEvenGroup against a broker of their own.
package progress
