package exporter

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

func TestEachNewReasonIsNotedOnce(t *testing.T) {
	for name, old := range map[string]*client.Cluster{"before the first login": nil, "with an old client": {}} {
		var got []string
		s := source{subject: "the lag", cluster: old, suspect: true}
		s.options.Notef = func(format string, args ...any) { got = append(got, fmt.Sprintf(format, args...)) }
		read := func(context.Context, *client.Cluster) error { return exit.Errorf(exit.Unreachable, "no response") }
		for _, reason := range []string{"no DNS from port 40112", "no DNS from port 5120", "needs TLS", "needs TLS"} {
			s.options.Connect = func(context.Context, bool) (*client.Cluster, error) {
				return nil, exit.Errorf(exit.Unreachable, "%s", reason)
			}
			s.report(t.Context(), s.poll(t.Context(), read))
		}
		s.report(t.Context(), nil)
		s.report(t.Context(), nil)
		const warning = "warning: the lag is missing or incomplete: "
		want := []string{warning + "no DNS from port 40112", warning + "needs TLS", "the lag is complete again"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got): %s", name, diff)
		}
	}
}
