package namespace

import (
	"slices"
	"strconv"
	"strings"
)

// notNames are the words before a quoted string that is not the name of a topic, a group or a
// transactional ID.
var notNames = []string{
	"=", "assignor ", "config ", "group.instance.id ", "host ", "member ", "pool ", "principal ", "property ", "subtopology ",
	"tenant ", "user ",
}

// localText translates the names in a message. Messages quote each name, as %q does.
func (n *Namespace) localText(text string) string {
	var local strings.Builder
	for {
		start := strings.IndexByte(text, '"')
		if start < 0 {
			return local.String() + text
		}
		before := text[:start]
		quoted, err := strconv.QuotedPrefix(text[start:])
		if err != nil { // the message was truncated
			quoted = text[start:]
		}
		text = text[start+len(quoted):]
		if !slices.ContainsFunc(notNames, func(word string) bool { return strings.HasSuffix(before, word) }) {
			quoted = n.localQuoted(quoted)
		}
		local.WriteString(before)
		local.WriteString(quoted)
	}
}

func (n *Namespace) localQuoted(quoted string) string {
	const quotedRejected = `"\x00`
	if rest, ok := strings.CutPrefix(quoted, quotedRejected); ok {
		return `"` + rest
	}
	return `"` + strings.TrimPrefix(quoted[1:], n.prefix) // %q changes no character of a prefix
}
