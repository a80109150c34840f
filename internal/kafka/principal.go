package kafka

// PrincipalUser is the only principal type kaasd authenticates.
const PrincipalUser = "User"

// MaxName is the maximum length in bytes of a principal, quota entity or ACL name. It
// bounds the size of sessions, token buckets and log lines.
const MaxName = 4096

// Principal is the identity of a connection.
type Principal struct {
	Type string // "User"
	Name string // exactly as authenticated
}

// Anonymous is the principal of a connection without authentication.
var Anonymous = Principal{Type: PrincipalUser, Name: "ANONYMOUS"}

// User returns the principal of a named user.
func User(name string) Principal { return Principal{Type: PrincipalUser, Name: name} }

// String returns Kafka's notation, such as User:alice.
func (p Principal) String() string { return p.Type + ":" + p.Name }
