// Package progress checks with real clients that a fetch quota starves no partition. Other
// end-to-end tests can run CheckEvenGroup against a broker of their own.
//
// A correct total can hide a partition that is never read, so the tests count each client and
// partition. TestProgressUnderALimit in internal/handlers/fetch does so without real clients.
package progress
