package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRestartDoesNotHideACrash(t *testing.T) {
	b := NewBroker(filepath.Join(t.TempDir(), "kaasd"), t.TempDir())
	const recovered = `"msg":"request panicked"`
	for _, output := range []string{"panic: first", `"msg":"no panic: only a word"`, recovered, "fatal error: last"} {
		script := "#!/bin/sh\necho 'kaasd ready'\necho '" + output + "' >&2\n"
		Must(t, os.WriteFile(b.Binary, []byte(script), 0o700))
		Must(t, b.Start())
		Must(t, b.Wait())
	}
	if diff := cmp.Diff([]string{"panic: first\n", recovered + "\n", "fatal error: last\n"}, b.Crashes()); diff != "" {
		t.Errorf("crashes (-want +got):\n%s", diff)
	}
}

// errorRecorder collects a test's errors instead of failing it.
type errorRecorder struct {
	testing.TB
	errors []string
}

func (r *errorRecorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func TestCrashFailsTheTest(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "kaasd")
	Must(t, os.WriteFile(binary, []byte("#!/bin/sh\necho 'kaasd ready'\necho 'panic: boom' >&2\n"), 0o700))
	t.Setenv("KAASD_BINARY", binary)
	for name, run := range map[string]func(testing.TB) *Broker{
		"single node": func(t testing.TB) *Broker { return RunSingleNode(t) },
		"cluster": func(t testing.TB) *Broker {
			c := NewCluster(t, &Etcd{}, &MinIO{})
			Must(t, c.Grow(1))
			return c.Node(1).Broker
		},
	} {
		r := &errorRecorder{}
		t.Run(name, func(t *testing.T) {
			r.TB = t
			Must(t, run(r).Wait())
		})
		if len(r.errors) != 1 || !strings.Contains(r.errors[0], "panic: boom") {
			t.Errorf("%s: got the errors %q, want the panic", name, r.errors)
		}
	}
}
