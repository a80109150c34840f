//go:build e2e

package numbered

import (
	"strings"
	"testing"

	"kaasd/test/harness"
)

// Fleet is a set of clients.
type Fleet []*Client

// StartFleet runs a client of each library with the other options, and waits until all make progress.
// Each has a topic of its own, which is named after the library and made by create.
func StartFleet(t testing.TB, libraries []string, o Options, create func(topic string)) (f Fleet) {
	t.Helper()
	for _, library := range libraries {
		o.Library = library
		o.Topic = library
		create(o.Topic)
		f = append(f, Start(t, o))
	}
	f.AwaitProgress(t)
	return f
}

// AwaitProgress waits until each client has produced and consumed another record.
func (f Fleet) AwaitProgress(t testing.TB) {
	t.Helper()
	starts := make([]int, len(f))
	for i, c := range f {
		starts[i] = len(c.Output())
	}
	for i, c := range f {
		harness.Must(t, c.WaitUntil(func() bool {
			added := "\n" + c.Output()[starts[i]:]
			return strings.Contains(added, "\nacked ") && strings.Contains(added, "\nread ")
		}))
	}
}

// StopProducing waits until all records have their result.
func (f Fleet) StopProducing(t testing.TB) {
	t.Helper()
	for _, c := range f {
		harness.Must(t, c.input.Close())
	}
	for _, c := range f {
		harness.Must(t, c.WaitForOutput("\nsent "))
	}
}
