// Command quotakill checks that quota changes survive a crash. It starts kaasd, alters
// quotas of every entity type from concurrent clients, and kills the broker shortly
// after a response. After each restart the broker must report every acknowledged change.
// An unacknowledged request must be applied completely or not at all.
//
//	quotakill --kaasd dist/kaasd --kills 50
//
// It prints request counts, or exits with status 1 at the first mismatch.
package main
