package credstore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
)

// fixture is a Store with its file, log and metrics.
type fixture struct {
	t     *testing.T
	path  string
	store *Store
	logs  *observer.ObservedLogs
	reg   *prometheus.Registry
}

func file(t *testing.T) string { return filepath.Join(t.TempDir(), "credentials.json") }

func open(t *testing.T, path string) *fixture {
	t.Helper()
	core, logs := observer.New(zapcore.DebugLevel)
	reg := prometheus.NewRegistry()
	o := DefaultOptions()
	o.Watch.Debounce = 20 * time.Millisecond
	s, err := Open(path, o, zap.New(core), reg)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{t, path, s, logs, reg}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// names returns a file of TLS users without quotas.
func names(users ...string) string {
	var entries []string
	for _, u := range users {
		entries = append(entries, fmt.Sprintf(`{"username":%q,"authType":"tls","tlsCN":%q}`, u, u))
	}
	return `{"users":[` + strings.Join(entries, ",\n") + `]}`
}

func (fx *fixture) users() string {
	var users []string
	for _, u := range fx.store.Snapshot().Sorted() {
		users = append(users, u.Username)
	}
	return strings.Join(users, " ")
}

// gauge returns kaasd_credentials_last_reload_successful.
func (fx *fixture) gauge() float64 { return testutil.ToFloat64(fx.store.metrics.reloads.Successful) }

// lines returns the entries above Debug since the last call.
func (fx *fixture) lines() []string {
	var lines []string
	for _, e := range fx.logs.TakeAll() {
		if e.Level > zap.DebugLevel {
			lines = append(lines, e.Level.String()+" "+e.Message)
		}
	}
	return lines
}

func TestReloadSequence(t *testing.T) {
	path := file(t)
	fx := open(t, path)
	const (
		kept   = "error credentials not reloaded, the previous version stays active"
		loaded = "info credentials reloaded"
		added  = "info user added"
		gone   = "info user removed"
	)
	steps := []struct {
		name    string
		change  func()
		outcome watch.Outcome
		users   string
		gauge   float64
		lines   []string
	}{
		{"still missing", func() {}, watch.Unchanged, "", 1, nil},
		{"no bytes yet", func() { write(t, path, "") }, watch.Unchanged, "", 1, nil},
		{"first content", func() { write(t, path, names("a", "b")) }, watch.Applied, "a b", 1, []string{loaded, added, added}},
		{"same content", func() {}, watch.Unchanged, "a b", 1, nil},
		{"bad", func() { write(t, path, `{"users":[`) }, watch.Failed, "a b", 0, []string{kept}},
		{"old content after bad", func() { write(t, path, names("a", "b")) }, watch.Unchanged, "a b", 1, []string{"info credentials unchanged"}},
		{"no bytes", func() { write(t, path, "") }, watch.Failed, "a b", 0, []string{kept}},
		{"missing", func() { os.Remove(path) }, watch.Failed, "a b", 0, []string{kept}},
		{"still missing", func() {}, watch.Failed, "a b", 0, nil},
		{"back, unchanged", func() { write(t, path, names("a", "b")) }, watch.Unchanged, "a b", 1, []string{"info credentials unchanged"}},
		{"missing again", func() { os.Remove(path) }, watch.Failed, "a b", 0, []string{kept}},
		{"back, other content", func() { write(t, path, names("b", "c")) }, watch.Applied, "b c", 1, []string{loaded, gone, added}},
		{"directory", func() { os.Remove(path); os.Mkdir(path, 0o700) }, watch.Failed, "b c", 0, []string{kept}},
		{"no users", func() { os.Remove(path); write(t, path, `{"users":[]}`) }, watch.Applied, "", 1, []string{loaded, gone, gone}},
		{"bad after no users", func() { write(t, path, `{}`) }, watch.Failed, "", 0, []string{kept}},
	}
	if diff := cmp.Diff([]string{"warn credentials file is missing or empty; its users are loaded when it appears"}, fx.lines()); diff != "" {
		t.Error(diff)
	}
	for _, s := range steps {
		s.change()
		r := fx.store.Reload(watch.TriggerWatch)
		if r.Outcome != s.outcome || (r.Err != nil) != (s.outcome == watch.Failed) {
			t.Errorf("%s: got %v, want %s", s.name, r, s.outcome)
		}
		if got := fx.users(); got != s.users {
			t.Errorf("%s: users %q, want %q", s.name, got, s.users)
		}
		if got := fx.gauge(); got != s.gauge {
			t.Errorf("%s: gauge %v, want %v", s.name, got, s.gauge)
		}
		if diff := cmp.Diff(s.lines, fx.lines()); diff != "" {
			t.Errorf("%s: log %s", s.name, diff)
		}
		if got := fx.store.Status().Error; (got != "") != (s.outcome == watch.Failed) {
			t.Errorf("%s: status error %q", s.name, got)
		}
	}
}

func TestReloadResult(t *testing.T) {
	path := file(t)
	write(t, path, names("a", "b"))
	fx := open(t, path)
	write(t, path, `{"users":[{"username":"b","authType":"tls","quotas":{"requestPercentage":5}},{"username":"c","authType":"plain","plainPassword":"hush"}]}`)
	r := fx.store.Reload(watch.TriggerHTTP)
	if got, want := r.String(), "credentials reloaded: 2 users, 1 added, 1 removed, 1 with changed quotas"; got != want {
		t.Errorf("got %s", got)
	}
	write(t, path, "{\"users\":[\n{\"username\":\"c\",\"authType\":\"plain\",\"plainPassword\":777000111}]}")
	if got, want := fx.store.Reload(watch.TriggerHTTP).String(),
		`credentials not reloaded, the previous version stays active: line 2: users[0] "c": plainPassword must be a string, not a number`; got != want {
		t.Errorf("got %s", got)
	}
	reloads := fx.store.metrics.reloads.Total
	for labels, want := range map[[2]string]float64{{"start", "applied"}: 1, {"http", "applied"}: 1, {"http", "failed"}: 1, {"http", "unchanged"}: 0, {"signal", "failed"}: 0} {
		if got := testutil.ToFloat64(reloads.WithLabelValues(labels[0], labels[1])); got != want {
			t.Errorf("%v: %v, want %v", labels, got, want)
		}
	}
	for _, e := range fx.logs.All() {
		if text := fmt.Sprint(e.Message, e.ContextMap()); strings.Contains(text, "hush") || strings.Contains(text, "777000111") {
			t.Errorf("a password in the log: %s", text)
		}
	}
}

func TestReloadLogLine(t *testing.T) {
	path := file(t)
	write(t, path, names("a"))
	fx := open(t, path)
	fx.store.Subscribe(func(old, next *Snapshot) []zap.Field { return []zap.Field{zap.Int("hidden_by_override", 3)} })
	fx.lines()
	write(t, path, names("a", "b"))
	fx.store.Reload(watch.TriggerWatch)
	got := fx.logs.TakeAll()[0].ContextMap()
	delete(got, "took")
	resolved, _ := filepath.EvalSymlinks(path)
	if diff := cmp.Diff(map[string]any{
		"trigger": "watch", "users": int64(2), "added": int64(1), "removed": int64(0), "quotas_changed": int64(0),
		"sha256": fx.store.Snapshot().SHA256[:6], "hidden_by_override": int64(3), "file": resolved,
	}, got); diff != "" {
		t.Error(diff)
	}
	write(t, path, "{")
	fx.store.Reload(watch.TriggerWatch)
	got = fx.logs.TakeAll()[0].ContextMap()
	delete(got, "in_force_since")
	if diff := cmp.Diff(map[string]any{"trigger": "watch", "file": path, "error": "line 1: the file is not JSON: unexpected end of JSON input"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestWarningsAreOneLineForEachKind(t *testing.T) {
	path := file(t)
	var entries []string
	for i := range 100 {
		entries = append(entries, fmt.Sprintf(`{"username":"u%d","authType":"plain","plainPassword":"hush"},{"username":"v%d","authType":"odd","x":1}`, i, i))
	}
	write(t, path, `{"version":3,"users":[`+strings.Join(entries, ",")+`]}`)
	if diff := cmp.Diff([]string{
		"info credentials loaded",
		"warn credentials: some users cannot log in",
		"warn credentials: some users have a plaintext password",
		"warn credentials: the file version is newer than this kaasd supports",
	}, open(t, path).lines()); diff != "" {
		t.Error(diff)
	}
}

func TestWarningOfAMistypedNameFitsBothFields(t *testing.T) {
	for _, fields := range []string{`"username":"a ","tlsCN":"a"`, `"username":"a","tlsCN":"a "`} {
		path := file(t)
		write(t, path, `{"users":[{"authType":"tls",`+fields+`}]}`)
		want := []string{"info credentials loaded", "warn credentials: some values of username or tlsCN may be mistyped"}
		if diff := cmp.Diff(want, open(t, path).lines()); diff != "" {
			t.Errorf("%s: %s", fields, diff)
		}
	}
}

func TestOpenRejectsInvalidFile(t *testing.T) {
	path := file(t)
	for text, want := range map[string]string{
		"{\n":          path + ":1: the file is not JSON: unexpected end of JSON input",
		"{}":           path + ":1: users is missing",
		`{"users":{}}`: path + ":1: users must be an array, not an object",
	} {
		write(t, path, text)
		_, err := Open(path, DefaultOptions(), zap.NewNop(), nil)
		if err == nil || err.Error() != want {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	if _, err := Open(filepath.Dir(path), DefaultOptions(), zap.NewNop(), nil); err == nil {
		t.Error("a directory was accepted")
	}
}

func TestWithoutAFile(t *testing.T) {
	fx := open(t, "")
	if r := fx.store.Reload(watch.TriggerSignal); r.Outcome != watch.Unchanged || fx.users() != "" || fx.gauge() != 1 {
		t.Errorf("got %v, gauge %v", r, fx.gauge())
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := fx.store.Run(ctx); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff([]string(nil), fx.lines()); diff != "" {
		t.Error(diff)
	}
}

func TestStatus(t *testing.T) {
	path := file(t)
	write(t, path, names("a"))
	link := filepath.Join(filepath.Dir(path), "link.json")
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	fx := open(t, link)
	write(t, path, "{}")
	fx.store.Reload(watch.TriggerPoll)
	got := fx.store.Status()
	resolved, _ := filepath.EvalSymlinks(path)
	if got.ActiveSince.IsZero() || got.LastGood.Before(got.ActiveSince) || !got.LastTry.After(got.LastGood) {
		t.Errorf("times %v", got)
	}
	got.ActiveSince, got.LastGood, got.LastTry = time.Time{}, time.Time{}, time.Time{}
	want := Status{File: link, Resolved: resolved, SHA256: fx.store.Snapshot().SHA256, Users: 1, Error: "line 1: users is missing"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestMetrics(t *testing.T) {
	path := file(t)
	write(t, path, fmt.Sprintf(sample, scramJSON(64), scramJSON(32)))
	fx := open(t, path)
	want := `
# HELP kaasd_credentials_users Number of users in the active credentials file.
# TYPE kaasd_credentials_users gauge
kaasd_credentials_users{auth_type="kubernetes-serviceaccount"} 1
kaasd_credentials_users{auth_type="other"} 1
kaasd_credentials_users{auth_type="scram-sha-256"} 1
kaasd_credentials_users{auth_type="scram-sha-512"} 2
kaasd_credentials_users{auth_type="tls"} 1
`
	if err := testutil.GatherAndCompare(fx.reg, strings.NewReader(want), "kaasd_credentials_users"); err != nil {
		t.Error(err)
	}
	if problems, err := testutil.GatherAndLint(fx.reg); err != nil || len(problems) > 0 {
		t.Errorf("%v %v", problems, err)
	}
}

// run starts the store and returns a channel with the usernames of each new snapshot.
func (fx *fixture) run() <-chan string {
	swaps := make(chan string, 100)
	fx.store.Subscribe(func(_, next *Snapshot) []zap.Field {
		var users []string
		for _, u := range next.Sorted() {
			users = append(users, u.Username)
		}
		swaps <- strings.Join(users, " ")
		return nil
	})
	<-swaps // the initial snapshot
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- fx.store.Run(ctx) }()
	fx.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			fx.t.Error(err)
		}
	})
	return swaps
}

func await(t *testing.T, swaps <-chan string, want string) {
	t.Helper()
	deadline := time.After(10 * time.Second)
	for {
		select {
		case got := <-swaps:
			if got == want {
				return
			}
		case <-deadline:
			t.Fatalf("timed out waiting for users %q", want)
		}
	}
}

func TestRunFollowsRenames(t *testing.T) {
	path := file(t)
	write(t, path, names("a"))
	fx := open(t, path)
	swaps := fx.run()
	for i := range 50 {
		write(t, path+".tmp", names("a", fmt.Sprintf("b%d", i)))
		if err := os.Rename(path+".tmp", path); err != nil {
			t.Fatal(err)
		}
	}
	await(t, swaps, "a b49")
	if len(swaps) > 0 {
		t.Errorf("a swap after the last version: %s", <-swaps)
	}
}

// Many editors truncate a file before writing it.
func TestRunNeverDropsUnchangedUsers(t *testing.T) {
	path := file(t)
	v1 := `{"users":[{"username":"a","authType":"scram-sha-512","scram":` + scramJSON(64) + `}`
	write(t, path, v1+`]}`)
	fx := open(t, path)
	swaps := fx.run()
	stop, failed := make(chan struct{}), make(chan bool, 1)
	go func() {
		missed := false
		for {
			select {
			case <-stop:
				failed <- missed
				return
			default:
				_, ok := fx.store.Snapshot().Scram("a", kafka.ScramSHA512)
				missed = missed || !ok
			}
		}
	}()
	for i := range 20 {
		name := fmt.Sprintf("b%d", i)
		text := v1 + `,{"username":"` + name + `","authType":"tls"}]}`
		write(t, path, "")
		write(t, path, text[:len(text)/2])
		write(t, path, text)
		await(t, swaps, "a "+name)
	}
	close(stop)
	if <-failed {
		t.Error("user a was missing during a reload")
	}
}

func TestRunRecoversFromErrors(t *testing.T) {
	path := file(t)
	fx := open(t, path)
	swaps := fx.run()
	write(t, path, names("a"))
	await(t, swaps, "a")
	write(t, path, "{")
	write(t, path, names("b"))
	await(t, swaps, "b")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	write(t, path, names("c"))
	await(t, swaps, "c")
}
