// Command corpus copies useful inputs from Go's fuzz cache to testdata/fuzz, where they
// can be committed and go test runs them.
//
//	corpus [regexp]
//
// Run it in the module root. The optional argument selects fuzz targets by name. It runs
// each cached input separately and saves a small set that covers code the existing seeds
// miss. It never deletes inputs and skips those with a private key. A failing input is
// reported but not saved, and the exit status is 1.
package main
