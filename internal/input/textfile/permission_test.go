package textfile

import (
	"strings"
	"syscall"
	"testing"
)

func TestRootlessAdvice(t *testing.T) {
	const rootless = "         0       4242          1\n         1     300000      65536\n"
	for name, tt := range map[string]struct {
		err     error
		uid     int
		uidMap  string
		advised bool
	}{
		"rootless":      {syscall.EACCES, 1000, rootless, true},
		"already root":  {syscall.EACCES, 0, rootless, false},
		"another error": {syscall.ENOENT, 1000, rootless, false},
		"the host":      {syscall.EACCES, 1000, "0 0 4294967295\n", false},
		"remapped":      {syscall.EACCES, 1000, "0 100000 65536\n", false},
		"keep-id":       {syscall.EACCES, 1000, "0 1 1000\n1000 0 1\n1001 1001 64536\n", false},
		"not Linux":     {syscall.EACCES, 1000, "", false},
	} {
		got := rootlessAdvice(tt.err, tt.uid, tt.uidMap)
		if strings.HasSuffix(got, "user ID 1000; start the container with --user 0:0") != tt.advised || (got != "") != tt.advised {
			t.Errorf("%s: got %q, want advice: %v", name, got, tt.advised)
		}
	}
}
