package credstore

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/kafka"
)

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

var someKeys = kafka.ScramCredential{Mechanism: kafka.ScramSHA512, Salt: []byte("salt"), StoredKey: []byte("stored"), ServerKey: []byte("server"), Iterations: 8192}

func TestEditPreservesOtherFields(t *testing.T) {
	path := file(t)
	write(t, path, `{"note":{"b":1,"a":[1.0, 2e3]}, "users":[{"username":"alice","z":"<&>","authType":"tls","tlsCN":"a","quotas":{"controllerMutationRate":1,"requestPercentage":5,"producerMaxByteRatePerBroker":1.5e6}},{"username":"bob","authType":"odd","plainPassword":"\u0078"}],"version":1}`)
	err := Edit(path, false, func(d *Document) error {
		return d.Set("alice", Change{Quotas: map[string]float64{kafka.RequestPercentage: 0, kafka.ConsumerByteRate: 2097152}})
	})
	if err != nil {
		t.Fatal(err)
	}
	want := `{
  "note": {
    "b": 1,
    "a": [
      1.0,
      2e3
    ]
  },
  "users": [
    {
      "username": "alice",
      "z": "<&>",
      "authType": "tls",
      "tlsCN": "a",
      "quotas": {
        "controllerMutationRate": 1,
        "producerMaxByteRatePerBroker": 1.5e6,
        "consumerMaxByteRatePerBroker": 2097152
      }
    },
    {
      "username": "bob",
      "authType": "odd",
      "plainPassword": "\u0078"
    }
  ],
  "version": 1
}
`
	if diff := cmp.Diff(want, read(t, path)); diff != "" {
		t.Error(diff)
	}
}

func TestEditCreatesFile(t *testing.T) {
	path := file(t)
	add := func(d *Document) error {
		return d.Add("alice", Change{Scram: &someKeys, Quotas: map[string]float64{kafka.ProducerByteRate: 1048576}})
	}
	if err := Edit(path, false, add); !errors.Is(err, ErrNoFile) || !strings.Contains(err.Error(), path) {
		t.Errorf("without create: %v", err)
	}
	if err := Edit(path, true, add); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	want := `{
  "version": 1,
  "users": [
    {
      "username": "alice",
      "authType": "scram-sha-512",
      "scram": {
        "salt": "c2FsdA==",
        "storedKey": "c3RvcmVk",
        "serverKey": "c2VydmVy",
        "iterations": 8192
      },
      "quotas": {
        "producerMaxByteRatePerBroker": 1048576
      }
    }
  ]
}
`
	if diff := cmp.Diff(want, read(t, path)); diff != "" {
		t.Error(diff)
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

func TestEditChangesAuthType(t *testing.T) {
	const before = `{"users":[{"username":"u","authType":"scram-sha-256","scram":{"more":1,"salt":"","storedKey":"","serverKey":"","iterations":1},"plainPassword":"x","mine":true}]}`
	for name, c := range map[string]struct {
		change Change
		want   string
	}{
		"password": {Change{Scram: &someKeys},
			`"authType":"scram-sha-512","scram":{"more":1,"salt":"c2FsdA==","storedKey":"c3RvcmVk","serverKey":"c2VydmVy","iterations":8192},"mine":true`},
		"tls":             {Change{TLSCN: "CN,x"}, `"authType":"tls","mine":true,"tlsCN":"CN,x"`},
		"service account": {Change{ServiceAccount: &ServiceAccount{"n", "s"}}, `"authType":"kubernetes-serviceaccount","mine":true,"serviceAccount":{"name":"n","namespace":"s"}`},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := parseDocument([]byte(before))
			if err != nil {
				t.Fatal(err)
			}
			if err := d.Set("u", c.change); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(`{"username":"u",`+c.want+`}`, string(d.entry(0).text())); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestEditErrors(t *testing.T) {
	for name, c := range map[string]struct {
		change func(d *Document) error
		want   string
	}{
		"add existing user":            {func(d *Document) error { return d.Add("a", Change{TLSCN: "x"}) }, `user "a" already exists (change it with kaasd user set a)`},
		"add without a credential":     {func(d *Document) error { return d.Add("n", Change{}) }, `user "n" needs a password, a TLS name or a service account`},
		"add without a name":           {func(d *Document) error { return d.Add("", Change{TLSCN: "x"}) }, `the user name is empty`},
		"add invalid UTF-8":            {func(d *Document) error { return d.Add("n\xff", Change{TLSCN: "x"}) }, `the user name "n\xff" is not UTF-8`},
		"a TLS name that is not UTF-8": {func(d *Document) error { return d.Set("a", Change{TLSCN: "n\xff"}) }, `the TLS name "n\xff" is not UTF-8`},
		"another user's TLS name": {func(d *Document) error {
			if err := d.Add("n", Change{TLSCN: "x"}); err != nil {
				return err
			}
			return d.Set("a", Change{TLSCN: "x"})
		}, `the TLS name "x" belongs to user "n" (remove it there first)`},
		"add two credentials": {func(d *Document) error { return d.Add("n", Change{TLSCN: "x", Scram: &someKeys}) }, `user "n" can have only one credential: password, TLS name or service account`},
		"set unknown user":    {func(d *Document) error { return d.Set("n", Change{TLSCN: "x"}) }, `there is no user "n" in the file (see kaasd user list, or create it with kaasd user add)`},
		"set nothing":         {func(d *Document) error { return d.Set("a", Change{}) }, `nothing to change for user "a" (specify a quota or a credential)`},
		"negative quota": {func(d *Document) error {
			return d.Set("a", Change{Quotas: map[string]float64{kafka.ProducerByteRate: -1}})
		}, `producer_byte_rate=-1 is out of range: it must be from 0 (no quota) to 9223372036854775807`},
		"percentage too large": {func(d *Document) error {
			return d.Set("a", Change{Quotas: map[string]float64{kafka.RequestPercentage: 1 << 31}})
		}, `request_percentage=2147483648 is out of range: it must be from 0 (no quota) to 2147483647`},
		"unknown quota":       {func(d *Document) error { return d.Set("a", Change{Quotas: map[string]float64{"bogus": 1}}) }, `the credentials file supports only producer_byte_rate, consumer_byte_rate, request_percentage and controller_mutation_rate`},
		"remove unknown user": {func(d *Document) error { return d.Remove("n") }, `there is no user "n" in the file (see kaasd user list, or create it with kaasd user add)`},
	} {
		t.Run(name, func(t *testing.T) {
			path := file(t)
			before := names("a")
			write(t, path, before)
			err := Edit(path, true, c.change)
			if err == nil || err.Error() != c.want {
				t.Errorf("got %v, want %s", err, c.want)
			}
			if got := read(t, path); got != before {
				t.Errorf("the file is now %s", got)
			}
		})
	}
}

func TestEditOfABadFile(t *testing.T) {
	path := file(t)
	write(t, path, `{"users":{}}`)
	err := Edit(path, true, func(*Document) error { t.Error("called"); return nil })
	if want := path + ":1: users must be an array, not an object"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if f := (Finding{}); !errors.As(err, &f) || f.Field != "users" {
		t.Errorf("%v is not a finding", err)
	}
}

func TestEditOfDuplicateEntries(t *testing.T) {
	const duplicates = `{"users":[{"username":"a","authType":"tls"},{"username":"b","authType":"tls"},{"username":"a","authType":"tls"}]}`
	d, err := parseDocument([]byte(duplicates))
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Set("a", Change{TLSCN: "x"}); err != nil || d.entry(0).get("tlsCN") != nil || d.entry(2).get("tlsCN") == nil {
		t.Errorf("set %v: got the tlsCN %s in the first entry, want it only in the last", err, d.entry(0).get("tlsCN"))
	}
	if err := d.Remove("a"); err != nil || len(d.users) != 1 {
		t.Errorf("remove %v: got %d users, want 1", err, len(d.users))
	}
}

func TestEditBehindALink(t *testing.T) {
	path := file(t)
	real := filepath.Join(t.TempDir(), "real.json")
	write(t, real, names("a"))
	if err := os.Symlink(real, path); err != nil {
		t.Fatal(err)
	}
	if err := Edit(path, false, func(d *Document) error { return d.Remove("a") }); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Lstat(path); err != nil || info.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link is gone: %v", err)
	}
	if s, _, err := Parse([]byte(read(t, real))); err != nil || len(s.Users) != 0 {
		t.Errorf("%v, %v", s, err)
	}
}

func TestEditOfDanglingLink(t *testing.T) {
	path := file(t)
	if err := os.Symlink("gone.json", path); err != nil {
		t.Fatal(err)
	}
	err := Edit(path, true, func(d *Document) error { return d.Add("a", Change{TLSCN: "a"}) })
	if want := path + " is a dangling symbolic link"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestEditOfAProjectedFile(t *testing.T) {
	path := file(t)
	dir := filepath.Dir(path)
	if err := os.Mkdir(filepath.Join(dir, "..1"), 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "..1", "credentials.json"), names("a"))
	os.Symlink("..1", filepath.Join(dir, "..data"))
	os.Symlink("..data/credentials.json", path)
	err := Edit(path, true, func(*Document) error { t.Error("called"); return nil })
	if !errors.Is(err, ErrProjected) {
		t.Errorf("got %v", err)
	}
}

func TestEditKeepsModeAndOwner(t *testing.T) {
	path := file(t)
	write(t, path, names("a"))
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if os.Getuid() == 0 {
		if err := os.Chown(path, 65532, 65531); err != nil {
			t.Fatal(err)
		}
	}
	owner := func() (uint32, uint32) {
		info, err := os.Stat(path)
		if err != nil || info.Mode() != 0o640 {
			t.Fatalf("mode %v, %v", info.Mode(), err)
		}
		s := info.Sys().(*syscall.Stat_t)
		return s.Uid, s.Gid
	}
	uid, gid := owner()
	if err := Edit(path, false, func(d *Document) error { return d.Add("b", Change{TLSCN: "b"}) }); err != nil {
		t.Fatal(err)
	}
	if u, g := owner(); u != uid || g != gid {
		t.Errorf("owner %d:%d, before %d:%d", u, g, uid, gid)
	}
}

func TestEditDetectsConcurrentWrite(t *testing.T) {
	path := file(t)
	write(t, path, names("a"))
	err := Edit(path, false, func(d *Document) error {
		write(t, path, names("a", "other"))
		return d.Remove("a")
	})
	if err == nil || !strings.Contains(err.Error(), "modified by another process") {
		t.Errorf("got %v", err)
	}
	if got := read(t, path); got != names("a", "other") {
		t.Errorf("the concurrent change was lost: %s", got)
	}
	if entries, _ := os.ReadDir(filepath.Dir(path)); len(entries) != 1 {
		t.Errorf("left behind: %v", entries)
	}
}

func TestNewScram(t *testing.T) {
	password := NewPassword()
	if len(password) != 24 || password == NewPassword() {
		t.Errorf("password %q", password)
	}
	path := file(t)
	for _, m := range []kafka.ScramMechanism{kafka.ScramSHA256, kafka.ScramSHA512} {
		created, err := NewScram(m, password)
		if err != nil {
			t.Fatal(err)
		}
		if err := Edit(path, true, func(d *Document) error { return d.Add(m.String(), Change{Scram: &created}) }); err != nil {
			t.Fatal(err)
		}
		s, _, err := Parse([]byte(read(t, path)))
		if err != nil {
			t.Fatal(err)
		}
		got, ok := s.Scram(m.String(), m)
		if diff := cmp.Diff(created, got); diff != "" || !ok {
			t.Error(diff)
		}
		if strings.Trim(string(got.Salt), "0123456789abcdefghijklmnopqrstuvwxyz") != "" {
			t.Errorf("got the salt %q, want a number in base 36", got.Salt)
		}
		again, err := kafka.NewScramCredential(m, password, got.Salt, got.Iterations)
		if diff := cmp.Diff(created, again); diff != "" || err != nil {
			t.Error(diff, err)
		}
	}
	if _, err := NewScram(kafka.ScramSHA512, ""); err == nil {
		t.Error("an empty password was accepted")
	}
}

// Adding a user keeps the file valid and the other users unchanged.
func FuzzEdit(f *testing.F) {
	for _, c := range files {
		f.Add([]byte(c.text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		before, _, err := Parse(data)
		d, failure := parseDocument(data)
		if isEmpty(data) {
			return
		}
		if (err == nil) != (failure == nil) {
			t.Fatalf("parsed with %v, opened for an edit with %v", err, failure)
		}
		if err != nil || before.Users["new"] != nil {
			return
		}
		if err := d.Add("new", Change{ServiceAccount: &ServiceAccount{"n", "s"}, Quotas: map[string]float64{kafka.ProducerByteRate: 5}}); err != nil {
			t.Fatal(err)
		}
		text, err := d.text()
		if err != nil {
			t.Fatal(err)
		}
		after, _, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := compare(before, after); got != (change{added: 1, quotas: 1}) {
			t.Fatalf("%+v in %s", got, text)
		}
	})
}

func TestStoresPasswordOnlyInTheCurrentForm(t *testing.T) {
	for _, c := range []struct {
		name, salt string
		iterations int
		want       bool
	}{
		{"current", "salt", kafka.ScramIterations, true},
		{"binary salt", "\xff\xfe", kafka.ScramIterations, false},
		{"fewer iterations", "salt", 4096, false},
	} {
		keys, err := kafka.NewScramCredential(kafka.ScramSHA512, "pw", []byte(c.salt), c.iterations)
		if err != nil {
			t.Fatal(err)
		}
		u := &User{Scram: &keys}
		if got := u.StoresPassword(kafka.ScramSHA512, "pw"); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestEditIndentsAsJSONDoes(t *testing.T) {
	const user = `{"username":"a","authType":"tls","tlsCN":"a","x":[[],{ },[1, 2]]}`
	for _, before := range []string{`{"z":{"y":[1]},"users":[ ` + user + ` ],"version":1}`, `{"users":[` + user + `]}`} {
		d, err := parseDocument([]byte(before))
		if err != nil {
			t.Fatal(err)
		}
		for _, edit := range []func() error{
			func() error { return d.Add("b", Change{TLSCN: "b"}) },
			func() error { return errors.Join(d.Remove("a"), d.Remove("b")) },
		} {
			editErr := edit()
			got, err := d.text()
			var want bytes.Buffer
			if err := errors.Join(editErr, err, json.Indent(&want, got, "", "  ")); err != nil || string(got) != want.String() {
				t.Errorf("got %v and\n%s\nwant\n%s", err, got, &want)
			}
		}
	}
}
