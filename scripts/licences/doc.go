// Command licences prints the licence of every module linked into kaasd. It exits with
// status 1 if a licence is missing, unrecognised or not permissive.
//
// It reads only the module cache. Licences are identified by distinctive phrases,
// ignoring case and punctuation. If a module has several, all must be allowed.
package main
