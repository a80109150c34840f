package classic

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the golden files")

// TestGolden runs the scripts in testdata. Each block has commands, then the responses
// and the group's status:
//
//	join a client=c session=10s needs-id
//	----
//	a: MEMBER_ID_REQUIRED, rejoin as c-1
//	Empty, generation 0, next deadline in 10s
//
// The word after the command labels the request, whose response may appear in a later
// block. The wait command advances the clock.
func TestGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no golden files", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := runScript(t, string(text))
			if *rewrite {
				if err := os.WriteFile(file, []byte(got), 0o666); err != nil {
					t.Fatal(err)
				}
			}
			if diff := gocmp.Diff(string(text), got); diff != "" && !*rewrite {
				t.Error(diff)
			}
		})
	}
}

// runScript returns the script with its actual output.
func runScript(t *testing.T, text string) string {
	s := newScript(t)
	var out strings.Builder
	for block := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		input, _, _ := strings.Cut(block, "\n----")
		out.WriteString(input + "\n")
		if strings.HasPrefix(input, "#") && !strings.Contains(input, "\n") {
			out.WriteString("\n")
			continue
		}
		out.WriteString("----\n" + s.run(input) + "\n")
	}
	return strings.TrimSuffix(out.String(), "\n")
}

// script is a group under test and its waiting requests.
type script struct {
	t     *testing.T
	o     Options
	now   time.Time
	g     *Group
	ids   int
	joins map[string]*Future[JoinResult]
	syncs map[string]*Future[SyncResult]
	out   []string
}

var epoch = time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC)

func newScript(t *testing.T) *script {
	s := &script{t: t, o: defaultOptions, now: epoch, joins: map[string]*Future[JoinResult]{}, syncs: map[string]*Future[SyncResult]{}}
	s.o.InitialDelay = 0
	s.g = New(&s.o, s.newID, s.now)
	return s
}

func (s *script) newID() string {
	s.ids++
	return strconv.Itoa(s.ids)
}

// run executes the commands of one block.
func (s *script) run(lines string) string {
	s.out = nil
	for line := range strings.SplitSeq(lines, "\n") {
		if !strings.HasPrefix(line, "#") {
			s.do(parseLine(line))
			s.collect("")
		}
	}
	s.printf("%s", s.status())
	return strings.Join(s.out, "\n") + "\n"
}

func (s *script) printf(format string, args ...any) {
	s.out = append(s.out, fmt.Sprintf(format, args...))
}

func (s *script) status() string {
	text := fmt.Sprintf("%s, generation %d", s.g.state, s.g.generation)
	if s.g.leader != "" {
		text += ", " + s.g.leader + " leads"
	}
	if waiting := slices.Concat(slices.Sorted(maps.Keys(s.joins)), slices.Sorted(maps.Keys(s.syncs))); len(waiting) > 0 {
		text += ", " + strings.Join(waiting, " ") + " waits"
	}
	if due := s.due(); !due.IsZero() {
		text += ", next deadline in " + due.Sub(s.now).String()
	}
	if s.g.TakeDirty() {
		text += ", dirty"
	}
	return text
}

// due returns the exact next deadline and checks that NextDeadline is not later.
func (s *script) due() time.Time {
	scheduled := s.g.nextDeadline
	s.g.reschedule()
	due := s.g.nextDeadline
	s.g.nextDeadline = scheduled
	if !due.IsZero() && (scheduled.IsZero() || scheduled.After(due)) {
		s.t.Errorf("got NextDeadline %v, want at most %v", scheduled, due)
	}
	return due
}

// collect prints the results that have become available.
func (s *script) collect(prefix string) {
	for _, name := range slices.Sorted(maps.Keys(s.joins)) {
		select {
		case <-s.joins[name].Done():
			s.printf("%s%s: %s", prefix, name, formatJoin(s.joins[name].Value()))
			delete(s.joins, name)
		default:
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.syncs)) {
		select {
		case <-s.syncs[name].Done():
			s.printf("%s%s: %s", prefix, name, formatSync(s.syncs[name].Value()))
			delete(s.syncs, name)
		default:
		}
	}
}

func formatJoin(a JoinResult) string {
	switch kafka.CodeOf(a.Err) {
	case kafka.NoError:
	case kafka.MemberIDRequired:
		return fmt.Sprintf("MEMBER_ID_REQUIRED, rejoin as %s", a.MemberID)
	default:
		return kafka.CodeOf(a.Err).String()
	}
	text := fmt.Sprintf("%s joined generation %d, %s %s, led by %s", a.MemberID, a.Generation, a.ProtocolType, a.Protocol, a.Leader)
	for _, m := range a.Members {
		text += fmt.Sprintf("; %s %q", m.ID, m.Metadata)
	}
	if a.SkipAssignment {
		text += "; skip assignment"
	}
	return text
}

func formatSync(a SyncResult) string {
	if a.Err != nil {
		return kafka.CodeOf(a.Err).String()
	}
	return fmt.Sprintf("%s %s %q", a.ProtocolType, a.Protocol, a.Assignment)
}

// line is a command: a verb, an optional name, key=value fields and flags.
type line struct {
	verb, name string
	fields     map[string]string
	words      []string
}

func parseLine(text string) line {
	words := strings.Fields(text)
	l := line{verb: words[0], fields: map[string]string{}}
	for _, w := range words[1:] {
		if key, value, ok := strings.Cut(w, "="); ok {
			l.fields[key] = value
		} else {
			l.words = append(l.words, w)
		}
	}
	if len(l.words) > 0 {
		l.name = l.words[0]
	}
	return l
}

func (l line) flag(word string) bool { return slices.Contains(l.words, word) }

func (s *script) duration(l line, key string, fallback time.Duration) time.Duration {
	if l.fields[key] == "" {
		return fallback
	}
	d, err := time.ParseDuration(l.fields[key])
	if err != nil {
		s.t.Fatal(err)
	}
	return d
}

func (s *script) number(l line, key string, fallback int64) int64 {
	if l.fields[key] == "" {
		return fallback
	}
	n, err := strconv.ParseInt(l.fields[key], 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

func (s *script) do(l line) {
	switch l.verb {
	case "options":
		s.o.InitialDelay = s.duration(l, "initial", s.o.InitialDelay)
		s.o.MaxSize = int(s.number(l, "size", math.MaxInt32))
	case "join":
		s.join(l)
	case "sync":
		s.sync(l)
	case "heartbeat":
		err := s.g.Heartbeat(s.now, &HeartbeatRequest{MemberID: l.name, InstanceID: l.fields["instance"], Generation: s.generation(l)})
		s.printf("%s: %s", l.name, kafka.CodeOf(err))
	case "pause", "resume":
		s.pause(l)
	case "leave":
		s.leave(l)
	case "wait":
		s.wait(l)
	case "restart":
		saved := s.g.Snapshot()
		s.g = New(&s.o, s.newID, s.now)
		s.g.Restore(&saved, s.now)
	case "commit":
		s.printf("commit: %s", kafka.CodeOf(s.g.AdmitCommit(s.now, l.fields["id"], l.fields["instance"], s.generation(l))))
	case "describe":
		s.describe()
	default:
		s.t.Fatalf("unknown command %q", l.verb)
	}
}

// generation defaults to the group's current generation.
func (s *script) generation(l line) int32 {
	return int32(s.number(l, "generation", int64(s.g.generation)))
}

func (s *script) join(l line) {
	r := &JoinRequest{MemberID: l.fields["id"], InstanceID: l.fields["instance"], ClientID: cmp.Or(l.fields["client"], l.name), ClientHost: "/host",
		SessionTimeout: s.duration(l, "session", 10*time.Second), RebalanceTimeout: s.duration(l, "rebalance", time.Minute),
		ProtocolType: cmp.Or(l.fields["type"], "consumer"), RequireMemberID: l.flag("needs-id"), CanSkipAssignment: l.flag("skips")}
	for p := range strings.SplitSeq(cmp.Or(l.fields["protocols"], "range"), ",") {
		name, metadata, _ := strings.Cut(p, ":")
		if name == "none" {
			continue
		}
		r.Protocols = append(r.Protocols, Protocol{Name: name, Metadata: []byte(metadata)})
	}
	if topics := l.fields["reads"]; topics != "" {
		r.Protocols = []Protocol{{Name: "range", Metadata: subscriptionTo(strings.Split(topics, ",")...)}}
	}
	if err := s.o.CheckJoin(r); err != nil {
		s.joins[l.name] = Resolved(JoinResult{Err: err, MemberID: r.MemberID})
		return
	}
	s.joins[l.name] = s.g.Join(s.now, r)
}

// subscriptionTo encodes a consumer's subscription.
func subscriptionTo(topics ...string) []byte {
	b := []byte{0, 1, 0, 0, 0, byte(len(topics))}
	for _, topic := range topics {
		b = append(b, 0, byte(len(topic)))
		b = append(b, topic...)
	}
	return append(b, 0xff, 0xff, 0xff, 0xff)
}

func (s *script) sync(l line) {
	r := &SyncRequest{MemberID: cmp.Or(l.fields["id"], l.name), InstanceID: l.fields["instance"], Generation: s.generation(l),
		ProtocolType: l.fields["type"], Protocol: l.fields["protocol"], Assignments: map[string][]byte{}}
	if l.fields["assign"] != "" {
		for a := range strings.SplitSeq(l.fields["assign"], ",") {
			id, what, _ := strings.Cut(a, ":")
			r.Assignments[id] = []byte(what)
		}
	}
	s.syncs[l.name] = s.g.Sync(s.now, r)
}

// pause handles the pause and resume commands.
func (s *script) pause(l line) {
	m := s.g.members[l.name]
	switch {
	case m == nil:
		s.printf("%s: no member", l.name)
	case l.verb == "pause":
		s.g.PauseSession(s.now, m.id)
	default:
		s.g.ResumeSession(s.now, m.id)
	}
}

func (s *script) leave(l line) {
	var leaving []LeavingMember
	for _, w := range l.words {
		id, instance, _ := strings.Cut(w, "@")
		leaving = append(leaving, LeavingMember{MemberID: id, InstanceID: instance})
	}
	for i, err := range s.g.Leave(s.now, leaving) {
		s.printf("%s: %s", l.words[i], kafka.CodeOf(err))
	}
}

// wait advances the clock and calls Expire at each deadline.
func (s *script) wait(l line) {
	d, err := time.ParseDuration(l.name)
	if err != nil {
		s.t.Fatal(err)
	}
	end := s.now.Add(d)
	for !s.g.nextDeadline.IsZero() && !s.g.nextDeadline.After(end) {
		s.now = s.g.nextDeadline
		before := s.status()
		s.g.Expire(s.now)
		s.collect(fmt.Sprintf("after %v, ", s.now.Sub(end)+d))
		if after := s.status(); after != before && s.g.state.String() != strings.Split(before, ",")[0] {
			s.printf("after %v, %s", s.now.Sub(end)+d, after)
		}
	}
	s.now = end
}

func (s *script) describe() {
	d := s.g.Describe()
	s.printf("%s %q %q", d.State, d.ProtocolType, d.Protocol)
	for _, m := range d.Members {
		s.printf("  %s instance=%q client=%q host=%q metadata=%q assignment=%q", m.ID, m.InstanceID, m.ClientID, m.ClientHost, m.Metadata, m.Assignment)
	}
}

// defaultOptions are Kafka's defaults.
var defaultOptions = Options{MinSession: 6 * time.Second, MaxSession: 30 * time.Minute, InitialDelay: 3 * time.Second, MaxSize: math.MaxInt32}
