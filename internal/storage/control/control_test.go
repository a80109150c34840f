package control

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

func TestListenRemovesOnlyWhatABrokerHasLeft(t *testing.T) {
	for name, own := range map[string]bool{
		SnapshotDir + "/0":     true,
		Dir + "/" + socketName: true,
		Dir + "/notes":         false,
		Dir:                    false,
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := Listen(dir)
		if (err == nil) != own {
			t.Errorf("%s: got the error %v, want one: %t", name, err, !own)
		}
		if err == nil {
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			s.Run(ctx, nil)
		}
		if _, err := os.Stat(file); (err != nil) != own {
			t.Errorf("%s: got %v, want it removed: %t", name, err, own)
		}
	}
}
