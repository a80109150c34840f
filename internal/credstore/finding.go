package credstore

import (
	"errors"
	"fmt"
	"strings"
)

// Kind classifies a Finding.
type Kind uint8

// The kinds of finding. Only Bad keeps the broker from applying the file.
const (
	Bad          Kind = iota // the file is rejected
	CannotLogIn              // the user cannot log in, but its quotas apply
	Plaintext                // a plaintext password
	Duplicate                // a later entry overrides an earlier one
	Newer                    // the file version is newer than this kaasd supports
	Unknown                  // an ignored field
	UnmatchedACL             // a rule whose name may match nothing
	MistypedName             // a username or tlsCN with characters that were probably not meant
	NotObserved              // a quota that the mode beside it does not concern
)

// FailsValidation reports whether the file must be corrected, even if the broker applies it.
func (k Kind) FailsValidation() bool {
	return k == Bad || k == CannotLogIn || k == MistypedName || k == Duplicate
}

// Finding is a problem in a file. It never contains a secret.
type Finding struct {
	Kind  Kind
	Line  int    // starts at 1
	Index int    // index in users, or -1 outside an entry
	Name  string // the entry's username, if any
	Field string // such as scram.salt; may be empty
	Text  string // the problem, worded to follow Field
}

// String formats the finding without its line:
//
//	users[1] "bob": scram.salt is not base64
func (f Finding) String() string {
	var b strings.Builder
	if f.Index >= 0 {
		fmt.Fprintf(&b, "users[%d]", f.Index)
		if f.Name != "" {
			fmt.Fprintf(&b, " %.256q", f.Name)
		}
		b.WriteString(": ")
	}
	if f.Field != "" {
		b.WriteString(f.Field + " ")
	}
	b.WriteString(f.Text)
	return b.String()
}

// Error formats the finding with its line.
func (f Finding) Error() string { return fmt.Sprintf("line %d: %s", f.Line, f.String()) }

// In formats the finding with its file and line:
//
//	credentials.json:14: users[1] "bob": scram.salt is not base64
func (f Finding) In(path string) string { return fmt.Sprintf("%s:%d: %s", path, f.Line, f.String()) }

// fileError is a Bad finding with its file name.
type fileError struct {
	path    string
	finding Finding
}

func (e *fileError) Error() string { return e.finding.In(e.path) }
func (e *fileError) Unwrap() error { return e.finding }

// inFile adds the file or setting name to an error from Read or Parse.
func inFile(path string, err error) error {
	if f, ok := errors.AsType[Finding](err); ok {
		return &fileError{path, f}
	}
	return fmt.Errorf("credentials.file: %w", err)
}
