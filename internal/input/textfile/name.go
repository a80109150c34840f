package textfile

import (
	"strings"
	"unicode"
)

// SafeName shortens a key from a file for use in a message. After a typing mistake
// the key can include its value or the following lines, so it is cut at the first
// character that is unusual in a name, and after 64 bytes.
func SafeName(key string) string {
	for i, r := range key {
		if i >= 64 || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-@", r) {
			return key[:i] + "..."
		}
	}
	return key
}
