// Package bundle collects the facts for a bug report in one archive.
//
// It takes only what is known to hold no secret: it never reads the environment, the command
// line, records, or the files that settings name. Profiles hold code locations and counts, not
// memory. All text also loses the credentials and query of every URL, and the checksums of
// files, against which a password could be guessed.
package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/config"
	"kaasd/internal/storage/control"
)

const (
	// MaxProfile is the longest CPU profile.
	MaxProfile = time.Minute
	timeout    = 10 * time.Second // of one request
	maxListed  = 100_000          // files of the data directory
)

// listings are the endpoints under /v1 that need no parameter.
var listings = []string{
	"status", "quotas", "quotas/review", "usage", "usage/peaks", "bottlenecks", "policy", "tenants", "history",
	"connections", "users", "topics", "groups", "cluster", "health",
}

// Options names the sources of a bundle.
type Options struct {
	Version any
	Config  *config.Config // as the command finds it; nil if unknown
	DataDir string         // empty if the broker is not local
	HTTP    *client.HTTP   // nil if unknown
	Profile time.Duration  // length of the CPU profile; 0 for none
}

// Bundle is the collected files.
type Bundle struct {
	Files   []string  `json:"files"`
	Missing []Missing `json:"missing"`

	o       Options
	content [][]byte
	httpErr error // why the endpoint cannot be used
}

// Missing is a file that could not be collected.
type Missing struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
}

// Collect gathers what it can reach.
func Collect(ctx context.Context, o Options) *Bundle {
	b := &Bundle{o: o, Missing: []Missing{}}
	if o.HTTP == nil {
		b.httpErr = errors.New("the HTTP endpoint is unknown (set --http)")
	}
	b.add("command.json")(json.MarshalIndent(map[string]any{
		"time": time.Now().UTC(), "version": o.Version, "os": runtime.GOOS, "arch": runtime.GOARCH, "cpus": runtime.NumCPU(),
	}, "", "  "))
	settings, err := b.ask(ctx, "settings")
	b.add("settings.json")(settings, err)
	if err != nil && o.Config != nil {
		b.add("settings-of-this-command.json")(settingsJSON(o.Config), nil)
	}
	b.add("log.jsonl")(b.ask(ctx, "log"))
	b.add("data-files.txt")(b.listFiles())
	b.add("readyz.txt")(b.get(ctx, "/readyz?verbose", timeout))
	b.add("metrics.txt")(b.get(ctx, "/metrics", timeout))
	for _, name := range listings {
		data, err := b.get(ctx, "/v1/"+name, timeout)
		if name != "cluster" || !errors.Is(err, client.ErrNotFound) { // a single node has none
			b.add(strings.ReplaceAll(name, "/", "-")+".json")(data, err)
		}
	}
	b.add("goroutines.txt")(b.profile(ctx, "goroutine", "?debug=1"))
	b.add("heap.pprof")(b.profile(ctx, "heap", ""))
	if o.Profile > 0 {
		b.add("cpu.pprof")(b.profile(ctx, "profile", fmt.Sprintf("?seconds=%d", max(o.Profile/time.Second, 1))))
		b.add("metrics-later.txt")(b.get(ctx, "/metrics", timeout))
	}
	b.add("contents.json")(json.MarshalIndent(b, "", "  "))
	return b
}

// add returns a function that stores a file, or the reason why it is missing.
func (b *Bundle) add(name string) func([]byte, error) {
	return func(data []byte, err error) {
		if err != nil {
			b.Missing = append(b.Missing, Missing{name, string(redact([]byte(err.Error())))})
			return
		}
		if !strings.HasSuffix(name, ".pprof") {
			data = redact(data)
		}
		b.Files = append(b.Files, name)
		b.content = append(b.content, data)
	}
}

var (
	// urlAmbiguous has "?" before "@": a password with the one, or a query with the other.
	urlAmbiguous   = regexp.MustCompile(`://[^\s"?]*\?(\\"|[^\s"])*@(\\u|[^\s"\\])*`)
	urlCredentials = regexp.MustCompile(`://(\\"|[^\s"])*@`)
	urlQuery       = regexp.MustCompile(`(://[^\s"?]*\?)(\\u|[^\s"\\])*`)
	checksum       = regexp.MustCompile(`("sha256": ?")[0-9a-f]+`)
)

func redact(text []byte) []byte {
	text = urlAmbiguous.ReplaceAll(text, []byte("://[hidden]"))
	text = urlCredentials.ReplaceAll(text, []byte("://[hidden]@"))
	text = urlQuery.ReplaceAll(text, []byte("${1}[hidden]"))
	return checksum.ReplaceAll(text, []byte("${1}[hidden]"))
}

func settingsJSON(cfg *config.Config) []byte {
	values := cfg.Values()
	for i, v := range values {
		if strings.Contains(v.Key, "endpoint") {
			values[i].Value = redactEndpoint(v.Value)
		}
	}
	data, _ := json.MarshalIndent(values, "", "  ") // strings always encode
	return data
}

// redactEndpoint is redact for a value that may lack a scheme or contain spaces. An unused
// setting is not validated.
func redactEndpoint(value string) string {
	value, query, hasQuery := strings.Cut(value, "?")
	if strings.Contains(query, "@") {
		return "[hidden]"
	}
	if at := strings.LastIndexByte(value, '@'); at >= 0 {
		value = "[hidden]" + value[at:]
	}
	if hasQuery {
		value += "?[hidden]"
	}
	return value
}

func (b *Bundle) local() error {
	if b.o.DataDir == "" || b.o.DataDir == config.InMemory {
		return errors.New("it needs the data directory of a broker on this host (set --data-dir)")
	}
	return nil
}

// ask requests a part through the control socket.
func (b *Bundle) ask(ctx context.Context, part string) (data []byte, err error) {
	if err := b.local(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+b.o.Profile)
	defer cancel()
	c, err := control.Dial(ctx, b.o.DataDir, Operation)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the broker's control socket: %w", err)
	}
	defer c.Close()
	if err := c.Send(request{part, b.o.Profile}); err != nil {
		return nil, err
	}
	err = c.Receive(&data)
	return data, err
}

func (b *Bundle) get(ctx context.Context, path string, limit time.Duration) ([]byte, error) {
	if b.httpErr != nil {
		return nil, b.httpErr
	}
	resp, err := b.o.HTTP.Get(ctx, path, limit)
	switch {
	case err != nil && path == "/readyz?verbose": // the first request; a later one may fail alone
		b.httpErr = err
		return nil, err
	case err != nil:
		return nil, err
	case resp.Status == 200, resp.Status == 503 && strings.HasPrefix(path, "/readyz"):
		return resp.Body, nil
	case resp.Status == 401: // more attempts would lock this address out
		b.httpErr = errors.New("the HTTP endpoint needs a login (check --http-user and --http-password-file)")
		return nil, b.httpErr
	case resp.Status == 404:
		return nil, fmt.Errorf("%s: %w", path, client.ErrNotFound)
	}
	return nil, fmt.Errorf("%s: %d %s", path, resp.Status, resp.Summary())
}

// profile prefers the control socket, which does not need http.enable.pprof.
func (b *Bundle) profile(ctx context.Context, name, query string) ([]byte, error) {
	data, socketErr := b.ask(ctx, name)
	if socketErr == nil {
		return data, nil
	}
	data, err := b.get(ctx, "/debug/pprof/"+name+query, timeout+b.o.Profile)
	if err != nil {
		return nil, fmt.Errorf("%w; over HTTP, which needs http.enable.pprof: %w", socketErr, err)
	}
	return data, nil
}

// listFiles lists the names, sizes and times in the data directory.
func (b *Bundle) listFiles() ([]byte, error) {
	if err := b.local(); err != nil {
		return nil, err
	}
	if _, err := os.Stat(b.o.DataDir); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	listed := 0
	err := filepath.WalkDir(b.o.DataDir+"/", func(path string, e fs.DirEntry, err error) error {
		if listed++; listed > maxListed {
			fmt.Fprintln(&out, "more files are omitted")
			return fs.SkipAll
		}
		var info fs.FileInfo
		if err == nil {
			info, err = e.Info()
		}
		if err != nil {
			fmt.Fprintln(&out, err)
			return nil
		}
		fmt.Fprintf(&out, "%s %12d %s %s\n", info.Mode(), info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
		return nil
	})
	return out.Bytes(), err
}

// Write writes the bundle as a gzipped tar archive.
func (b *Bundle) Write(w io.Writer) error {
	compressed := gzip.NewWriter(w)
	archive := tar.NewWriter(compressed)
	for i, name := range b.Files {
		header := &tar.Header{Name: "kaasd-debug/" + name, Mode: 0o600, Size: int64(len(b.content[i])), ModTime: time.Now()}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(b.content[i]); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}
