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
	isAboutTopics := false
	for {
		start := strings.IndexByte(text, '"')
		if start < 0 {
			return local.String() + text
		}
		before := text[:start]
		isAboutTopics = isAboutTopics || strings.Contains(before, "topic")
		quoted, err := strconv.QuotedPrefix(text[start:])
		if err != nil { // the message was truncated
			quoted = text[start:]
		}
		text = text[start+len(quoted):]
		if !slices.ContainsFunc(notNames, func(word string) bool { return strings.HasSuffix(before, word) }) {
			quoted = n.localQuoted(quoted, isAboutTopics)
		}
		local.WriteString(before)
		local.WriteString(quoted)
	}
}

func (n *Namespace) localQuoted(quoted string, isAboutTopics bool) string {
	const quotedRejected = `"\x00`
	if rest, ok := strings.CutPrefix(quoted, quotedRejected); ok {
		return `"` + rest
	}
	// Unlike a prefixed name, that of an import can be any word that the client has sent. It is no
	// secret to members, so it stays if in doubt.
	if local, isImport := n.localOf[strings.Trim(quoted, `"`)]; isImport && isAboutTopics {
		return strconv.Quote(local)
	}
	return `"` + strings.TrimPrefix(quoted[1:], n.prefix) // %q changes no character of a prefix
}
