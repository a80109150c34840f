package segment_test

import (
	"testing"

	"go.uber.org/zap"

	"kaasd/internal/storage"
	"kaasd/internal/storage/segment"
	"kaasd/internal/storage/storagetest"
	"kaasd/internal/storage/vfs"
)

func TestContract(t *testing.T) {
	for name, newFS := range map[string]func() vfs.FS{"memory": vfs.Memory, "files": vfs.OS} {
		t.Run(name, func(t *testing.T) {
			storagetest.Run(t, func(t *testing.T) func() storage.Store {
				o := segment.DefaultOptions()
				o.FS, o.Dir, o.DiskReserve = newFS(), t.TempDir(), 0
				return func() storage.Store {
					store, err := segment.Open(o, zap.NewNop(), nil)
					if err != nil {
						t.Fatal(err)
					}
					return store
				}
			})
		})
	}
}
