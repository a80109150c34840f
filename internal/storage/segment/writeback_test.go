package segment

import (
	"errors"
	"syscall"
	"testing"

	"kaasd/internal/storage/vfs"
)

// growingFile grows during each step of a writeback.
type growingFile struct {
	vfs.File
	size, growth, written int64
	err                   error
}

func (f *growingFile) WriteBack(pos, size int64) error {
	if pos != f.written || pos+size > f.size {
		return errors.New("the range is out of order")
	}
	f.written, f.size = f.written+size, f.size+f.growth
	return f.err
}

func TestWriteBack(t *testing.T) {
	const step = writebackStep
	for _, test := range []struct {
		name  string
		file  growingFile
		steps int64
	}{
		{"small commit", growingFile{size: 2*step - 1}, 0},
		{"idle", growingFile{size: 16*step + 1}, 16},
		{"slow producer", growingFile{size: 16 * step, growth: step / 4}, 20},
		{"fast producer", growingFile{size: 16 * step, growth: step}, 16},
		{"disk error", growingFile{size: 16 * step, err: syscall.EIO}, 1},
	} {
		f := &test.file
		if err := writeBack(f, 0, writebackStep, func() int64 { return f.size }); !errors.Is(err, f.err) || f.written/step != test.steps {
			t.Errorf("%s: got %d steps and error %v, want %d and %v", test.name, f.written/step, err, test.steps, f.err)
		}
	}
}
