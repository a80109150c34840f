package codec

import "fmt"

// Error is an encoding or decoding failure and its position.
type Error struct {
	Offset int    // in bytes from the start of the input
	Field  string // path of the field, such as Entries[0].Ops[1].Key
	Reason string
}

// Error implements error.
func (e *Error) Error() string {
	return fmt.Sprintf("offset 0x%04x, field %s: %s", e.Offset, e.Field, e.Reason)
}
