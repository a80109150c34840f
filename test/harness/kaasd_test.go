package harness

import (
	"os"
	"path/filepath"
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
