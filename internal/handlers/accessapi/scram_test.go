package handlers

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"

	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/internal/storage/vfs"
	"kaasd/test/soak"
)

var testSalt, testSalted = []byte("salt of the test"), bytes.Repeat([]byte("salted password."), 4)

// scramOps builds a request. "alice:1" sets a credential for mechanism 1, "alice:1:5000"
// also sets the iterations, and "-alice:1" deletes it.
func scramOps(ops ...string) *message.AlterUserScramCredentialsRequest {
	req := &message.AlterUserScramCredentialsRequest{}
	for _, op := range ops {
		op, deletion := strings.CutPrefix(op, "-")
		name, rest, _ := strings.Cut(op, ":")
		mechanism, iterations := int8(0), int32(4096)
		_, _ = fmt.Sscanf(rest, "%d:%d", &mechanism, &iterations)
		if deletion {
			req.Deletions = append(req.Deletions, message.AlterUserScramCredentialsDeletion{Name: name, Mechanism: mechanism})
			continue
		}
		req.Upsertions = append(req.Upsertions, message.AlterUserScramCredentialsUpsertion{
			Name: name, Mechanism: mechanism, Iterations: iterations, Salt: testSalt, SaltedPassword: testSalted,
		})
	}
	return req
}

// alterScram sends a request and returns the user and error code of each result.
func alterScram(c *peer, req *message.AlterUserScramCredentialsRequest) []string {
	c.t.Helper()
	var resp message.AlterUserScramCredentialsResponse
	c.get(kafka.KeyAlterUserScramCredentials, 0, req, &resp)
	lines := []string{}
	for _, r := range resp.Results {
		lines = append(lines, fmt.Sprintf("%s %d", r.User, r.ErrorCode))
		if (r.ErrorMessage == nil) != (r.ErrorCode == 0) {
			c.t.Errorf("%s has the message %s", r.User, deref(r.ErrorMessage))
		}
	}
	return lines
}

// scrams lists the SCRAM credentials of all users.
func scrams(c *peer) []string {
	c.t.Helper()
	var resp message.DescribeUserScramCredentialsResponse
	c.get(kafka.KeyDescribeUserScramCredentials, 0, &message.DescribeUserScramCredentialsRequest{}, &resp)
	lines := []string{}
	for _, r := range resp.Results {
		lines = append(lines, fmt.Sprint(r.User, " ", r.CredentialInfos))
	}
	return lines
}

func TestAlterScram(t *testing.T) {
	noPassword := scramOps("a:1")
	noPassword.Upsertions[0].SaltedPassword = []byte{}
	for _, a := range []struct {
		name  string
		req   *message.AlterUserScramCredentialsRequest
		want  []string
		after []string
	}{
		{"nothing", scramOps(), []string{}, []string{"there [{1 4096}]"}},
		{"both mechanisms of a user", scramOps("a:1", "a:2:8192"), []string{"a 0"}, []string{"a [{1 4096} {2 8192}]", "there [{1 4096}]"}},
		{"replaced", scramOps("there:1:5000"), []string{"there 0"}, []string{"there [{1 5000}]"}},
		{"one removed, the other set", scramOps("-there:1", "there:2"), []string{"there 0"}, []string{"there [{2 4096}]"}},
		{"removed", scramOps("-there:1"), []string{"there 0"}, []string{}},
		{"delete missing credentials", scramOps("-there:2", "-nobody:1"), []string{"there 91", "nobody 91"}, []string{"there [{1 4096}]"}},
		{"a mechanism twice", scramOps("a:1", "b:1", "a:1:5000"), []string{"a 92", "b 0"}, []string{"b [{1 4096}]", "there [{1 4096}]"}},
		{"removed and set", scramOps("-there:1", "there:1:5000"), []string{"there 92"}, []string{"there [{1 4096}]"}},
		{"removed twice", scramOps("-there:1", "-there:1"), []string{"there 92"}, []string{"there [{1 4096}]"}},
		{"first error wins", scramOps("a:9", "a:9", "b:1:1", "b:1"), []string{"a 33", "b 93"}, []string{"there [{1 4096}]"}},
		{"invalid upsertion fails the whole user", scramOps("a:1", "a:2:16385"), []string{"a 93"}, []string{"there [{1 4096}]"}},
		{"invalid deletion fails the whole user", scramOps("-there:2", "there:1:5000"), []string{"there 91"}, []string{"there [{1 4096}]"}},
		{"bounds of the iterations", scramOps("a:1:4095", "b:1:4096", "c:1:16384", "d:1:16385"), []string{"a 93", "b 0", "c 0", "d 93"},
			[]string{"b [{1 4096}]", "c [{1 16384}]", "there [{1 4096}]"}},
		{"no name", scramOps(":9:1", "-:1"), []string{" 93"}, []string{"there [{1 4096}]"}},
		{"no password", noPassword, []string{"a 93"}, []string{"there [{1 4096}]"}},
		{"deletions come first", scramOps("z:1", "-there:1"), []string{"there 0", "z 0"}, []string{"z [{1 4096}]"}},
	} {
		t.Run(a.name, func(t *testing.T) {
			c := newFixture(t).connect(plainListener)
			alterScram(c, scramOps("there:1"))
			if diff := cmp.Diff(a.want, alterScram(c, a.req)); diff != "" {
				t.Errorf("results: %s", diff)
			}
			if diff := cmp.Diff(a.after, scrams(c)); diff != "" {
				t.Errorf("afterwards: %s", diff)
			}
		})
	}
}

func TestAlterScramIsDenied(t *testing.T) {
	r := newFixture(t, withAuthorizer("DESCRIBE CLUSTER:kafka-cluster"))
	c := r.connect(plainListener)
	got := alterScram(c, scramOps("z:1", "-y:1", "b:9:0", "z:2", ":1"))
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
	c := newFixture(t).connect(plainListener)
	alterScram(c, scramOps("there:1"))
	for i, full := 0, false; !full; i++ {
		req := &message.AlterUserScramCredentialsRequest{}
		for k := range 500 {
			req.Upsertions = append(req.Upsertions, message.AlterUserScramCredentialsUpsertion{
				Name: fmt.Sprintf("%04d-%03d-%s", i, k, strings.Repeat("x", 4000)), Mechanism: 1, Iterations: 4096,
				Salt: bytes.Repeat([]byte("s"), 4096), SaltedPassword: testSalted,
			})
		}
		full = slices.ContainsFunc(alterScram(c, req), func(line string) bool { return strings.HasSuffix(line, " 44") })
	}
	for i := range 20 { // use up the rest of the budget
		req := scramOps(fmt.Sprint("last", i, ":1"))
		req.Upsertions[0].Salt = bytes.Repeat([]byte("s"), 2000)
		alterScram(c, req)
	}
	longer := scramOps("-there:1", "there:2")
	longer.Upsertions[0].Salt = bytes.Repeat([]byte("s"), 4096)
	if got := alterScram(c, longer); got[0] != "there 44" || !slices.Contains(scrams(c), "there [{1 4096}]") {
		t.Errorf("larger credential: got %v, want 44 and no change", got)
	}
	if got := alterScram(c, scramOps("there:1:5000")); got[0] != "there 0" {
		t.Errorf("replacing a credential: got %v, want 0", got)
	}
	if got := alterScram(c, scramOps("-there:1", "other:1")); strings.Join(got, ", ") != "there 0, other 0" && strings.Join(got, ", ") != "other 0, there 0" {
		t.Errorf("replacing a user: got %v, want 0", got)
	}
	if got := alterScram(c, scramOps(strings.Repeat("n", 4097)+":1")); !strings.HasSuffix(got[0], " 93") {
		t.Errorf("a name of 4097 bytes: %v, want 93", got[0][4090:])
	}
}

func TestScramRefusesUsersOfOtherSources(t *testing.T) {
	r := newFixture(t, func(s *setup) {
		s.credentials = `{"users":[{"username":"file","authType":"plain","plainPassword":"f-secret"},
			{"username":"limited","authType":"external","quotas":{"producerMaxByteRatePerBroker":1000}}]}`
		s.PlainUsers = map[string]map[string]string{"SASL_PLAINTEXT": {"jaas": "j-secret"}}
	})
	c := r.connect(plainListener)
	if diff := cmp.Diff([]string{"file 44", "jaas 44", "limited 0"}, alterScram(c, scramOps("file:1", "jaas:2", "limited:1"))); diff != "" {
		t.Errorf("new passwords: %s", diff)
	}
	if diff := cmp.Diff([]string{"file 91", "jaas 91"}, alterScram(c, scramOps("-file:1", "-jaas:2"))); diff != "" {
		t.Errorf("deletions: %s", diff)
	}
	if diff := cmp.Diff([]string{"limited [{1 4096}]"}, scrams(c)); diff != "" {
		t.Errorf("afterwards: %s", diff)
	}
}

// Credentials and deletions survive restarts, even for names that are not UTF-8.
func TestScramSurvivesRestarts(t *testing.T) {
	fs := vfs.Memory()
	on := func(s *setup) { s.fs = fs }
	r := newFixture(t, on)
	c := r.connect(plainListener)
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
	alterScram(c, scramOps(ops...))
	alterScram(c, scramOps(gone...))
	before, _ := r.Secrets.Scram("n7\xff", kafka.ScramSHA256)
	for range 2 {
		r.stop()
		r = newFixture(t, on)
		if diff := cmp.Diff(want, scrams(r.connect(plainListener))); diff != "" {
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
	r := newFixture(t)
	alterScram(r.connect(plainListener), scramOps("a:1", "a:2", "b:9", "-c:1"))
	lines := r.lines.FilterLoggerName("audit").All()
	if len(lines) != 3 {
		t.Fatalf("%d lines", len(lines))
	}
	for i, want := range []string{"user c", "user a", "user b"} {
		fields := lines[i].ContextMap()
		if fields["entity"] != want || fields["principal"] != "User:ANONYMOUS" || fields["peer"] == "" {
			t.Errorf("line %d: %v", i, fields)
		}
	}
	for _, line := range r.lines.All() {
		if text := fmt.Sprint(line.Message, line.ContextMap()); strings.Contains(text, "salted password") || strings.Contains(text, "salt of") {
			t.Errorf("a secret is logged: %s", text)
		}
	}
	if r.lines.FilterField(zap.Stringer("code", kafka.UnsupportedSASLMechanism)).Len() != 1 {
		t.Error("no audit line has the error code of the rejection")
	}
}
