package watch

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
)

// runningFile is a watched file whose every content is valid.
type runningFile struct {
	*Reloader
	t            *testing.T
	path, active string
}

func runFile(t *testing.T) *runningFile {
	f := &runningFile{t: t, path: filepath.Join(t.TempDir(), "policy")}
	write(t, f.path, "100GiB")
	load := func(a Attempt) (bool, string, error) {
		data, err := a.Read(f.path, 4096)
		if err == nil {
			f.active = string(data)
		}
		return true, "", err
	}
	watching := make(chan error, 10)
	options := Options{Debounce: time.Millisecond, MaxDelay: time.Millisecond, PollInterval: time.Hour, Watching: func(err error) { watching <- err }}
	var err error
	f.Reloader, err = NewReloader(Source{Name: "test", Metrics: NewMetrics(nil, "test", "test"), Load: load}, options, zap.NewNop())
	f.must(err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- f.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		f.must(<-done)
	})
	f.must(<-watching)
	return f
}

func (f *runningFile) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *runningFile) await(want string) {
	f.t.Helper()
	var got string
	for deadline := time.Now().Add(time.Minute); got != want; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			f.t.Fatalf("got %q, want %q", got, want)
		}
		f.Locked(func(Status) { got = f.active })
	}
}

// writeHalf opens name, writes a number without its unit, and checks that this is not loaded.
func (f *runningFile) writeHalf(name string) *os.File {
	f.t.Helper()
	writer, err := os.Create(name)
	f.must(err)
	f.t.Cleanup(func() { writer.Close() })
	_, err = writer.WriteString("200")
	f.must(err)
	if result := f.Reload(TriggerSignal); !strings.Contains(result.Summary, "still writing") {
		f.t.Fatalf("got %q, want a refusal", result)
	}
	f.await("100GiB")
	return writer
}

func TestFileIsLoadedOnceItsWriterClosesIt(t *testing.T) {
	for name, prepare := range map[string]func(*runningFile) string{
		"in place": func(f *runningFile) string { return f.path },
		"as a new file": func(f *runningFile) string {
			f.must(os.Rename(f.path, f.path+"~"))
			return f.path
		},
		"by another name": func(f *runningFile) string {
			other := filepath.Join(f.t.TempDir(), "link")
			f.must(os.Link(f.path, other))
			return other
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := runFile(t)
			writer := f.writeHalf(prepare(f))
			_, err := writer.WriteString("GiB")
			f.must(err)
			f.Reload(TriggerSignal)
			f.await("100GiB")
			f.must(writer.Close())
			f.await("200GiB")
		})
	}
}

func TestWriterOfAReplacedFileDelaysNothing(t *testing.T) {
	f := runFile(t)
	writer := f.writeHalf(f.path)
	write(t, f.path+".new", "300GiB")
	f.must(os.Rename(f.path+".new", f.path))
	_, err := writer.WriteString("GiB")
	f.must(err)
	f.await("300GiB")
}

func TestChangeWithoutAWriterDelaysNothing(t *testing.T) {
	f := runFile(t)
	f.must(os.Truncate(f.path, 4))
	f.await("100G")
}
