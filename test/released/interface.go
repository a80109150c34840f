package released

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"kaasd/test/harness"
)

const (
	roundInterval = time.Second
	// recordedRounds outlast two samples of /v1/history.
	recordedRounds = 12
	// patience bounds the wait for a line that is missing.
	patience = 5 * time.Minute
)

// Interface is what a probe has found. Each line starts with its kind, such as "flag".
type Interface struct {
	Release Release // what the probe runs on

	t        *testing.T
	found    map[string]bool
	promised map[string]Release // by the first release that has the line
}

// Check fails the test for each line in a release's file name.txt that probe does not find
// in the current code. The probe cannot run on releases before first.
func Check(t *testing.T, name string, first Release, probe func(*testing.T, *Interface)) {
	t.Helper()
	if r, ok := Recording(); ok && r.Since(first) {
		t.Run("record", func(t *testing.T) {
			in := &Interface{Release: r, t: t, found: map[string]bool{}}
			probe(t, in)
			in.record(name + ".txt")
		})
	}
	in := &Interface{Release: Current, t: t, found: map[string]bool{}}
	in.promised = readPromises(t, Files(t, name+".txt"))
	probe(t, in)
	for _, line := range in.missing() {
		t.Errorf("release %s has this, and the current code does not: %s", in.promised[line], line)
	}
}

// readPromises maps each line to the release of the first file that has it.
func readPromises(t *testing.T, files []File) map[string]Release {
	t.Helper()
	promised := map[string]Release{}
	for _, f := range slices.Backward(files) {
		text, err := os.ReadFile(f.Path)
		harness.Must(t, err)
		for line := range strings.Lines(string(text)) {
			promised[strings.TrimSpace(line)] = f.Release
		}
	}
	return promised
}

// record stores the lines that no earlier release has. A release that adds none has no file.
func (in *Interface) record(file string) {
	in.t.Helper()
	earlier := slices.DeleteFunc(findFiles(in.t, file), func(f File) bool { return f.Release.Since(in.Release) })
	text := in.text(readPromises(in.t, earlier))
	if len(text) == 0 {
		harness.Must(in.t, os.RemoveAll(filepath.Join(testdata(), string(in.Release), file)))
		return
	}
	in.Release.Write(in.t, file, text)
}

// text returns the sorted lines, without the known ones and the JSON keys and metrics that the
// next line implies.
func (in *Interface) text(known map[string]Release) (text []byte) {
	lines := slices.Sorted(maps.Keys(in.found))
	for i, line := range lines {
		if _, ok := known[line]; ok {
			continue
		}
		if isKeyOrMetric(line) && i+1 < len(lines) {
			rest, ok := strings.CutPrefix(lines[i+1], line)
			if ok && strings.ContainsAny(rest[:1], " .[") {
				continue
			}
		}
		text = fmt.Appendln(text, line)
	}
	return text
}

func isKeyOrMetric(line string) bool {
	return strings.HasPrefix(line, "json ") || strings.HasPrefix(line, "metric ")
}

func (in *Interface) missing() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(in.promised)), func(line string) bool { return in.found[line] })
}

// Repeat calls round until the JSON keys and metrics that take time have appeared. A
// recording cannot know them, and takes a fixed number of rounds. later has the prefixes of
// the lines that the probe finds afterwards.
func (in *Interface) Repeat(round func(), later ...string) {
	awaited := func(line string) bool {
		isLater := slices.ContainsFunc(later, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
		return isKeyOrMetric(line) && !isLater
	}
	deadline := time.Now().Add(patience)
	for n := 1; ; n++ {
		round()
		done := n == recordedRounds
		if in.Release == Current {
			missing := in.missing()
			i := slices.IndexFunc(missing, awaited)
			done = i < 0
			if !done && n >= recordedRounds && time.Now().After(deadline) {
				in.t.Errorf("no round has found this in %v: %s", patience, missing[i])
				return
			}
		}
		if done {
			return
		}
		time.Sleep(roundInterval)
	}
}

// Retry calls probe until it has found a line that a busy machine can prevent. What the failed
// attempts have found is forgotten, so that no release promises it.
func (in *Interface) Retry(line string, probe func()) {
	in.t.Helper()
	before := maps.Clone(in.found)
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(roundInterval) {
		probe()
		if in.found[line] {
			return
		}
		in.found = maps.Clone(before)
	}
	in.t.Errorf("not found in %v: %s", patience, line)
}

// Add notes one line.
func (in *Interface) Add(format string, args ...any) {
	in.found[strings.TrimSpace(fmt.Sprintf(format, args...))] = true
}

// AddJSON notes the path and type of each value in a sequence of JSON documents. It stops
// at anything else.
func (in *Interface) AddJSON(source string, documents []byte) {
	for decoder := json.NewDecoder(bytes.NewReader(documents)); ; {
		var document any
		if decoder.Decode(&document) != nil {
			return
		}
		in.addValue("json "+source+" ", document)
	}
}

func (in *Interface) addValue(path string, value any) {
	if !strings.HasSuffix(path, "[]") && !strings.HasSuffix(path, " ") {
		in.Add("%s", path) // the key alone, for values that may be null or empty
	}
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			if key != "waiting" { // depends on the machine's speed; see TestReleasedKeysOfAWait
				in.addValue(path+"."+key, v)
			}
		}
	case []any:
		for _, v := range value {
			in.addValue(path+"[]", v)
		}
	case float64:
		in.Add("%s number", path)
	case string, bool:
		in.Add("%s %T", path, value)
	}
}

// AddRoute sends a request, and notes its status and the JSON keys of the response. It
// returns the body.
func (in *Interface) AddRoute(address, method, target string) []byte {
	in.t.Helper()
	req, err := http.NewRequestWithContext(in.t.Context(), method, "http://"+address+target, nil)
	harness.Must(in.t, err)
	resp, err := http.DefaultClient.Do(req)
	harness.Must(in.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	harness.Must(in.t, err)
	in.Add("route %s %s %d", method, target, resp.StatusCode)
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") {
		in.AddJSON(req.URL.Path, body)
	}
	return body
}

// AddMetrics notes the metrics of a scrape, except those of the Go runtime and the process.
func (in *Interface) AddMetrics(scrape []byte) {
	in.t.Helper()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(scrape))
	harness.Must(in.t, err)
	for name, f := range families {
		if !strings.HasPrefix(name, "kaasd_") && !strings.HasPrefix(name, "kafka_") {
			continue
		}
		if name == "kaasd_team_application_waiting_ratio" { // appears only on a saturated broker
			continue
		}
		for _, m := range f.GetMetric() {
			var labels []string
			for _, l := range m.GetLabel() {
				labels = append(labels, l.GetName())
			}
			in.AddMetric(name, strings.ToLower(f.GetType().String()), labels)
		}
	}
}

// AddMetric notes one metric. Each label has its own line, so that a metric may gain one.
func (in *Interface) AddMetric(name, kind string, labels []string) {
	in.Add("metric %s %s", name, kind)
	for _, label := range labels {
		in.Add("metric %s %s %s", name, kind, label)
	}
}

// AddLog notes the fields of the JSON lines at level info, by logger. Messages are prose,
// and whether a warning appears depends on timing.
func (in *Interface) AddLog(log string) {
	for line := range strings.Lines(log) {
		var entry map[string]any
		if json.Unmarshal([]byte(line), &entry) != nil || entry["level"] != "info" {
			continue
		}
		logger, _ := entry["logger"].(string)
		for field := range entry {
			in.Add("log %s: %s", cmp.Or(logger, "-"), field)
		}
	}
}
