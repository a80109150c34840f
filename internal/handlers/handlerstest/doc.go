// Package handlerstest serves the tests of package handlers and of its families.
//
// A Fixture is a broker's handlers with real dependencies, in memory and without sockets. A Peer
// is a client connection to it, which sends encoded requests as the server would. The other
// files build requests and fakes that the tests of several packages need, by subject. A helper
// that only one package uses belongs in that package's tests.
//
// The tests are external and import this package with a dot. They reach the private names of
// their own package through its export_test.go. With that file, go test compiles the package and
// all that import it a second time, so add none for a single constant.
package handlerstest
