package metadata

import (
	"fmt"
	"strings"
	"testing"

	"kaasd/internal/kafka"
)

// overBudget returns entries with names of the given length that together exceed their
// budget.
func overBudget(kind entryKind, length int) []Change {
	var changes []Change
	for i := range new(Options).budget(kind)/(entryOverhead[kind]+length) + 1 {
		name := fmt.Sprintf("%d%s", i, strings.Repeat("x", length))
		if kind == aclEntries {
			changes = append(changes, NewACLCreated(rule(name, "User:u", "*")))
		} else {
			changes = append(changes, scramOf(name, kafka.ScramSHA256))
		}
	}
	return changes
}

func rule(resource, principal, host string) kafka.ACL {
	a := readers
	a.Name, a.Principal, a.Host = resource, principal, host
	return a
}

func TestEntriesAreBounded(t *testing.T) {
	for kind, name := range map[entryKind]string{scramEntries: "SCRAM credentials", aclEntries: "ACLs"} {
		t.Run(name, func(t *testing.T) {
			all := overBudget(kind, 4000)
			d := newImage(&Options{}).edit()
			added := 0
			for _, c := range all {
				err := d.Add(c)
				if err == nil {
					added++
					continue
				}
				if kafka.CodeOf(err) != kafka.PolicyViolation || !strings.Contains(kafka.MessageOf(err), name) || !strings.Contains(kafka.MessageOf(err), fmt.Sprint(new(Options).budget(kind))) {
					t.Fatalf("got %v, want POLICY_VIOLATION naming %s and the budget", err, name)
				}
			}
			if least := new(Options).budget(kind) / (entryOverhead[kind] + 4000 + 20); added < least || added >= len(all) || len(d.changes) != added {
				t.Errorf("added %d of %d entries, want at least %d but not all", added, len(all), least)
			}
			if err := d.Add(otherKind(kind)...); err != nil {
				t.Errorf("an entry of the other kind was rejected: %v", err)
			}
		})
	}
}

// otherKind returns an entry that counts against the other budget.
func otherKind(kind entryKind) []Change {
	if kind == aclEntries {
		return []Change{scramOf("other", kafka.ScramSHA512)}
	}
	return []Change{NewACLCreated(writers)}
}

func TestBudgetAppliesToAllChangesTogether(t *testing.T) {
	d := newImage(&Options{}).edit()
	d.usage[scramEntries] = new(Options).budget(scramEntries) - entryOverhead[scramEntries] - 10
	err := d.Add(scramOf("u", kafka.ScramSHA256), scramOf("u", kafka.ScramSHA512))
	if kafka.CodeOf(err) != kafka.PolicyViolation || d.HasScram("u") || len(d.changes) != 0 {
		t.Errorf("two credentials with budget for one: got %v and stored=%v, want neither stored", err, d.HasScram("u"))
	}
	if err := d.Add(scramOf("u", kafka.ScramSHA256)); err != nil {
		t.Errorf("one credential that fits: %v", err)
	}
}

func TestEntriesAboveBudgetStillLoad(t *testing.T) {
	log := &memoryLog{}
	want := commit(t, open(t, log), NewACLCreated(readers), scramOf("u", kafka.ScramSHA256), NewACLCreated(writers))
	// Earlier versions did not limit the length of names.
	long := rule(strings.Repeat("n", 2*kafka.MaxName), "User:u", "*")
	if err := open(t, log).write(t.Context(), []Change{NewACLCreated(long)}); err != nil {
		t.Fatal(err)
	}
	s := openLog(t, log, Options{NodeID: 1, SCRAMBudget: 100, ACLBudget: 100})
	if got := commit(t, s, NewACLDeleted(long)); dump(got) != dump(want) {
		t.Errorf("got:\n%s\nwant:\n%s", dump(got), dump(want))
	}
	for _, c := range []Change{NewACLCreated(rule("t", "User:v", "*")), scramOf("v", kafka.ScramSHA256)} {
		if _, err := s.Commit(t.Context(), c); kafka.CodeOf(err) != kafka.PolicyViolation {
			t.Errorf("%s: got %v, want POLICY_VIOLATION", c.kind(), err)
		}
	}
}

func TestOverBudgetAllowsReplaceAndDelete(t *testing.T) {
	long := strings.Repeat("n", 2*kafka.MaxName) // from a version without a length limit
	acl, scram := NewACLCreated(rule(long, "User:u", "*")), scramOf(long, kafka.ScramSHA256)
	d := newImage(&Options{}).edit()
	for _, c := range []Change{acl, scram} {
		if err := c.apply(d); err != nil {
			t.Fatal(err)
		}
	}
	d.usage = [numEntryKinds]int{scramEntries: new(Options).budget(scramEntries) + 100, aclEntries: new(Options).budget(aclEntries) + 100}
	for _, step := range []struct {
		name    string
		code    kafka.Code
		changes []Change
	}{
		{"another ACL", kafka.PolicyViolation, []Change{NewACLCreated(readers)}},
		{"another user", kafka.PolicyViolation, []Change{scramOf("u", kafka.ScramSHA256)}},
		{"an existing ACL", kafka.NoError, []Change{acl}},
		{"a credential that is replaced", kafka.NoError, []Change{scram}},
		{"a longer salt", kafka.PolicyViolation, []Change{salted(scram, kafka.MaxName)}},
		{"another mechanism with a name too long for it", kafka.UnacceptableCredential, []Change{scramOf(long, kafka.ScramSHA512)}},
		{"a deleted ACL", kafka.NoError, []Change{ACLDeleted(acl)}},
		{"a user in place of another", kafka.NoError, []Change{ScramCredentialRemoved{User: scram.User, Mechanism: kafka.ScramSHA256}, scramOf("u", kafka.ScramSHA512)}},
		{"another ACL that now fits", kafka.NoError, []Change{NewACLCreated(readers)}},
		{"another user that now fits", kafka.NoError, []Change{scramOf("v", kafka.ScramSHA256)}},
	} {
		if err := d.Add(step.changes...); kafka.CodeOf(err) != step.code {
			t.Errorf("%s: got %v, want %v", step.name, err, step.code)
		}
	}
}

// salted returns c with a salt of n bytes.
func salted(c ScramCredentialSet, n int) ScramCredentialSet {
	c.Salt = make([]byte, n)
	return c
}

func TestUsageMatchesEntries(t *testing.T) {
	log := &memoryLog{}
	s := open(t, log)
	commit(t, s, NewACLCreated(readers), NewACLCreated(readers), scramOf("u", kafka.ScramSHA256), scramOf("u", kafka.ScramSHA256))
	want := [numEntryKinds]int{scramEntries: entryOverhead[scramEntries] + len("u") + len("salt"), aclEntries: entryOverhead[aclEntries] + len("a\xff") + len("User:u\xff") + len("*")}
	if got := s.Image().usage; got != want {
		t.Errorf("got usage %v, want %v", got, want)
	}
	if err := s.snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	s = open(t, log)
	if got := s.Image().usage; got != want {
		t.Errorf("after a snapshot and restart got usage %v, want %v", got, want)
	}
	if got := commit(t, s, NewACLDeleted(readers), ScramCredentialRemoved{User: "u", Mechanism: kafka.ScramSHA256}).usage; got != ([numEntryKinds]int{}) {
		t.Errorf("got usage %v without entries, want 0", got)
	}
}

func TestOverlongFieldsAreRejected(t *testing.T) {
	long := strings.Repeat("n", kafka.MaxName+1)
	for _, c := range []struct {
		change   Change
		code     kafka.Code
		contains string
	}{
		{scramOf(long, kafka.ScramSHA256), kafka.UnacceptableCredential, `the user name "nnnn`},
		{salted(scramOf("u", kafka.ScramSHA256), kafka.MaxName+1), kafka.UnacceptableCredential, `the salt of user "u" has 4097 bytes; the maximum is 4096`},
		{NewACLCreated(rule(long, "User:u", "*")), kafka.InvalidRequest, `ACL resource name "nnnn`},
		{NewACLCreated(rule("t", "User:"+long, "*")), kafka.InvalidRequest, `ACL principal "User:nnnn`},
		{NewACLCreated(rule("t", "User:u", long)), kafka.InvalidRequest, `ACL host "nnnn`},
		{scramOf(long[1:], kafka.ScramSHA256), kafka.NoError, ""},
		{NewACLCreated(rule(long[1:], "User:u", "*")), kafka.NoError, ""},
	} {
		err := newImage(&Options{}).edit().Add(c.change)
		if message := kafka.MessageOf(err); kafka.CodeOf(err) != c.code || err != nil && (!strings.Contains(message, c.contains) || !strings.Contains(message, "4096") || len(message) > 200) {
			t.Errorf("got %v, want %v with a short message containing %s", err, c.code, c.contains)
		}
	}
}
