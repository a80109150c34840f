package accessapi_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

// scrams lists the SCRAM credentials of all users.
func scrams(c *Peer) []string {
	c.T.Helper()
	var resp message.DescribeUserScramCredentialsResponse
	c.Get(kafka.KeyDescribeUserScramCredentials, 0, &message.DescribeUserScramCredentialsRequest{}, &resp)
	lines := []string{}
	for _, r := range resp.Results {
		lines = append(lines, fmt.Sprint(r.User, " ", r.CredentialInfos))
	}
	return lines
}

func TestAlterScram(t *testing.T) {
	noPassword := ScramOps("a:1")
	noPassword.Upsertions[0].SaltedPassword = []byte{}
	for _, a := range []struct {
		name  string
		req   *message.AlterUserScramCredentialsRequest
		want  []string
		after []string
	}{
		{"nothing", ScramOps(), []string{}, []string{"there [{1 4096}]"}},
		{"both mechanisms of a user", ScramOps("a:1", "a:2:8192"), []string{"a 0"}, []string{"a [{1 4096} {2 8192}]", "there [{1 4096}]"}},
		{"replaced", ScramOps("there:1:5000"), []string{"there 0"}, []string{"there [{1 5000}]"}},
		{"one removed, the other set", ScramOps("-there:1", "there:2"), []string{"there 0"}, []string{"there [{2 4096}]"}},
		{"removed", ScramOps("-there:1"), []string{"there 0"}, []string{}},
		{"delete missing credentials", ScramOps("-there:2", "-nobody:1"), []string{"there 91", "nobody 91"}, []string{"there [{1 4096}]"}},
		{"a mechanism twice", ScramOps("a:1", "b:1", "a:1:5000"), []string{"a 92", "b 0"}, []string{"b [{1 4096}]", "there [{1 4096}]"}},
		{"removed and set", ScramOps("-there:1", "there:1:5000"), []string{"there 92"}, []string{"there [{1 4096}]"}},
		{"removed twice", ScramOps("-there:1", "-there:1"), []string{"there 92"}, []string{"there [{1 4096}]"}},
		{"first error wins", ScramOps("a:9", "a:9", "b:1:1", "b:1"), []string{"a 33", "b 93"}, []string{"there [{1 4096}]"}},
		{"invalid upsertion fails the whole user", ScramOps("a:1", "a:2:16385"), []string{"a 93"}, []string{"there [{1 4096}]"}},
		{"invalid deletion fails the whole user", ScramOps("-there:2", "there:1:5000"), []string{"there 91"}, []string{"there [{1 4096}]"}},
		{"bounds of the iterations", ScramOps("a:1:4095", "b:1:4096", "c:1:16384", "d:1:16385"), []string{"a 93", "b 0", "c 0", "d 93"},
			[]string{"b [{1 4096}]", "c [{1 16384}]", "there [{1 4096}]"}},
		{"no name", ScramOps(":9:1", "-:1"), []string{" 93"}, []string{"there [{1 4096}]"}},
		{"no password", noPassword, []string{"a 93"}, []string{"there [{1 4096}]"}},
		{"deletions come first", ScramOps("z:1", "-there:1"), []string{"there 0", "z 0"}, []string{"z [{1 4096}]"}},
	} {
		t.Run(a.name, func(t *testing.T) {
			c := NewFixture(t).Connect(PlainListener)
			AlterScram(c, ScramOps("there:1"))
			if diff := cmp.Diff(a.want, AlterScram(c, a.req)); diff != "" {
				t.Errorf("results: %s", diff)
			}
			if diff := cmp.Diff(a.after, scrams(c)); diff != "" {
				t.Errorf("afterwards: %s", diff)
			}
		})
	}
}

func TestAlterScramIsDenied(t *testing.T) {
	r := NewFixture(t, WithAuthorizer("DESCRIBE CLUSTER:kafka-cluster"))
	c := r.Connect(PlainListener)
	got := AlterScram(c, ScramOps("z:1", "-y:1", "b:9:0", "z:2", ":1"))
	if diff := cmp.Diff([]string{" 31", "b 31", "y 31", "z 31"}, got); diff != "" {
		t.Error(diff)
	}
	if got := scrams(c); len(got) != 0 {
		t.Errorf("got credentials %v, want none", got)
	}
}

// At the memory budget, a user's changes are still applied atomically.
func TestScramsAreBounded(t *testing.T) {
	soak.NeverRaced(t)
	c := NewFixture(t).Connect(PlainListener)
	AlterScram(c, ScramOps("there:1"))
	for i, full := 0, false; !full; i++ {
		req := &message.AlterUserScramCredentialsRequest{}
		for k := range 500 {
			req.Upsertions = append(req.Upsertions, message.AlterUserScramCredentialsUpsertion{
				Name: fmt.Sprintf("%04d-%03d-%s", i, k, strings.Repeat("x", 4000)), Mechanism: 1, Iterations: 4096,
				Salt: bytes.Repeat([]byte("s"), 4096), SaltedPassword: SaltedPassword,
			})
		}
		full = slices.ContainsFunc(AlterScram(c, req), func(line string) bool { return strings.HasSuffix(line, " 44") })
	}
	for i := range 20 { // use up the rest of the budget
		req := ScramOps(fmt.Sprint("last", i, ":1"))
		req.Upsertions[0].Salt = bytes.Repeat([]byte("s"), 2000)
		AlterScram(c, req)
	}
	longer := ScramOps("-there:1", "there:2")
	longer.Upsertions[0].Salt = bytes.Repeat([]byte("s"), 4096)
	if got := AlterScram(c, longer); got[0] != "there 44" || !slices.Contains(scrams(c), "there [{1 4096}]") {
		t.Errorf("larger credential: got %v, want 44 and no change", got)
	}
	if got := AlterScram(c, ScramOps("there:1:5000")); got[0] != "there 0" {
		t.Errorf("replacing a credential: got %v, want 0", got)
	}
	if got := AlterScram(c, ScramOps("-there:1", "other:1")); strings.Join(got, ", ") != "there 0, other 0" && strings.Join(got, ", ") != "other 0, there 0" {
		t.Errorf("replacing a user: got %v, want 0", got)
	}
	if got := AlterScram(c, ScramOps(strings.Repeat("n", 4097)+":1")); !strings.HasSuffix(got[0], " 93") {
		t.Errorf("a name of 4097 bytes: %v, want 93", got[0][4090:])
	}
}

func TestScramRefusesUsersOfOtherSources(t *testing.T) {
	r := NewFixture(t, func(s *Setup) {
		s.Credentials = `{"users":[{"username":"file","authType":"plain","plainPassword":"f-secret"},
			{"username":"limited","authType":"external","quotas":{"producerMaxByteRatePerBroker":1000}}]}`
		s.PlainUsers = map[string]map[string]string{"SASL_PLAINTEXT": {"jaas": "j-secret"}}
	})
	c := r.Connect(PlainListener)
	if diff := cmp.Diff([]string{"file 44", "jaas 44", "limited 0"}, AlterScram(c, ScramOps("file:1", "jaas:2", "limited:1"))); diff != "" {
		t.Errorf("new passwords: %s", diff)
	}
	if diff := cmp.Diff([]string{"file 91", "jaas 91"}, AlterScram(c, ScramOps("-file:1", "-jaas:2"))); diff != "" {
		t.Errorf("deletions: %s", diff)
	}
	if diff := cmp.Diff([]string{"limited [{1 4096}]"}, scrams(c)); diff != "" {
		t.Errorf("afterwards: %s", diff)
	}
}

// Credentials and deletions survive restarts, even for names that are not UTF-8.
func TestScramSurvivesRestarts(t *testing.T) {
	fs := vfs.Memory()
	on := func(s *Setup) { s.FS = fs }
	r := NewFixture(t, on)
	c := r.Connect(PlainListener)
	var ops, gone []string
	want := []string{}
	for i := range 8 {
		name := fmt.Sprintf("n%d\xff", i)
		ops = append(ops, name+":1")
		if i < 4 {
			gone = append(gone, "-"+name+":1")
		} else {
			want = append(want, name+" [{1 4096}]")
		}
	}
	AlterScram(c, ScramOps(ops...))
	AlterScram(c, ScramOps(gone...))
	before, _ := r.Secrets.Scram("n7\xff", kafka.ScramSHA256)
	for range 2 {
		r.Stop()
		r = NewFixture(t, on)
		if diff := cmp.Diff(want, scrams(r.Connect(PlainListener))); diff != "" {
			t.Error(diff)
		}
	}
	after, ok := r.Secrets.Scram("n7\xff", kafka.ScramSHA256)
	if diff := cmp.Diff(before, after); diff != "" || !ok {
		t.Errorf("the credential changed: %s", diff)
	}
}

// The audit log has one line per user and no secrets.
func TestScramAudit(t *testing.T) {
	r := NewFixture(t)
	AlterScram(r.Connect(PlainListener), ScramOps("a:1", "a:2", "b:9", "-c:1"))
	lines := r.Lines.FilterLoggerName("audit").All()
	if len(lines) != 3 {
		t.Fatalf("%d lines", len(lines))
	}
	for i, want := range []string{"user c", "user a", "user b"} {
		fields := lines[i].ContextMap()
		if fields["entity"] != want || fields["principal"] != "User:ANONYMOUS" || fields["peer"] == "" {
			t.Errorf("line %d: %v", i, fields)
		}
	}
	for _, line := range r.Lines.All() {
		if text := fmt.Sprint(line.Message, line.ContextMap()); strings.Contains(text, "salted password") || strings.Contains(text, "salt of") {
			t.Errorf("a secret is logged: %s", text)
		}
	}
	if r.Lines.FilterField(zap.Stringer("code", kafka.UnsupportedSASLMechanism)).Len() != 1 {
		t.Error("no audit line has the error code of the rejection")
	}
}

func TestDescribeUserScramCredentials(t *testing.T) {
	const key64 = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=="
	const key32 = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
	file := fmt.Sprintf(`{"users":[
		{"username":"sha512","authType":"scram-sha-512","scram":{"salt":"c2FsdA==","storedKey":%q,"serverKey":%q,"iterations":8192}},
		{"username":"sha256","authType":"scram-sha-256","scram":{"salt":"c2FsdA==","storedKey":%q,"serverKey":%q,"iterations":4096}},
		{"username":"plain","authType":"plain","plainPassword":"secret"}]}`, key64, key64, key32, key32)
	request := func(c *Peer, names ...string) []string {
		req := &message.DescribeUserScramCredentialsRequest{}
		for _, name := range names {
			req.Users = append(req.Users, message.DescribeUserScramCredentialsUser{Name: name})
		}
		var resp message.DescribeUserScramCredentialsResponse
		c.Get(kafka.KeyDescribeUserScramCredentials, 0, req, &resp)
		lines := []string{fmt.Sprintf("%d %s", resp.ErrorCode, Deref(resp.ErrorMessage))}
		for _, r := range resp.Results {
			lines = append(lines, fmt.Sprint(r.User, " ", int16(r.ErrorCode), " ", r.CredentialInfos))
		}
		return lines
	}
	c := NewFixture(t, func(s *Setup) { s.Credentials = file }).Connect(PlainListener)
	for _, d := range []struct {
		name  string
		users []string
		want  []string
	}{
		{"all", nil, []string{"0 ", "sha256 0 [{1 4096}]", "sha512 0 [{2 8192}]"}},
		{"some", []string{"sha512", "nobody", "plain", ""}, []string{"0 ", "sha512 0 [{2 8192}]", "nobody 91 []", "plain 91 []", " 91 []"}},
		{"twice", []string{"sha512", "sha256", "sha512"}, []string{"0 ", "sha512 92 []", "sha256 0 [{1 4096}]"}},
	} {
		t.Run(d.name, func(t *testing.T) {
			if diff := cmp.Diff(d.want, request(c, d.users...)); diff != "" {
				t.Error(diff)
			}
		})
	}
	t.Run("not allowed", func(t *testing.T) {
		if diff := cmp.Diff([]string{"31 (null)"}, request(NewFixture(t, WithAuthorizer()).Connect(PlainListener), "x")); diff != "" {
			t.Error(diff)
		}
	})
}
