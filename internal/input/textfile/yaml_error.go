package textfile

import (
	"bytes"
	"regexp"
	"sort"
	"strconv"
	"strings"
)

// yamlErrorPrefix matches the start of the YAML library's messages.
var yamlErrorPrefix = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)

// yamlSyntaxError rewords an error of the YAML library, which stopped reading text at offset.
func yamlSyntaxError(text []byte, offset int, err error) error {
	text = text[:offset]
	ends := []int{0} // ends[n] is the offset after line n
	for line := range bytes.Lines(text) {
		ends = append(ends, ends[len(ends)-1]+len(line))
	}
	line := yamlErrorLine(text, ends, err)
	cause := yamlErrorPrefix.ReplaceAllString(err.Error(), "")
	if strings.Contains(cause, "unknown anchor") { // the message quotes the value, possibly a password
		return &SyntaxError{Line: line, Reason: "invalid YAML: a value starts with * but is not a known YAML alias (quote it)"}
	}
	// A no-break space joins a key with its value, so the next line gets the error.
	for n := line; n >= max(line-1, 1); n-- {
		if hint := pastingMistake(text[ends[n-1]:ends[n]]); hint != "" {
			return &SyntaxError{Line: n, Reason: "invalid YAML: " + hint}
		}
	}
	return &SyntaxError{Line: line, Reason: "invalid YAML: " + cause + ` (check indentation, brackets and quotes, quote "*", and save as UTF-8)`}
}

// yamlErrorLine returns the first line after which text fails as it does in full. The
// library reports the start of the enclosing block, which can be far away.
//
// Each step of the search parses text again. To keep the cost linear, the search of a
// large file covers only its last lines, and otherwise settles for the library's line.
func yamlErrorLine(text []byte, ends []int, err error) int {
	const searchBytes, minSteps, maxSteps = 1 << 20, 2, 20
	steps := min(max(searchBytes/(len(text)+1), minSteps), maxSteps)
	last := len(ends) - 1
	first := max(last-(1<<steps)+1, 1)
	line := first + sort.Search(last-first, func(i int) bool {
		_, prefixErr := decodeYAML(bytes.NewReader(text[:ends[first+i]]))
		return prefixErr != nil && prefixErr.Error() == err.Error()
	})
	if match := yamlErrorPrefix.FindStringSubmatch(err.Error()); line == first && match != nil && match[1] != "" {
		reported, _ := strconv.Atoi(match[1])
		return min(max(reported, 1), line)
	}
	return line
}

// pastingMistake describes what editors and web pages have done to a line, or returns "".
func pastingMistake(line []byte) string {
	unindented := bytes.TrimLeft(line, " ")
	switch {
	case hasPrefix(unindented, "\t"):
		return "the line begins with a tab (indent YAML with spaces)"
	case hasPrefix(line, "```"):
		return "remove the Markdown code fence"
	case hasPrefix(unindented, "\u00a0"), bytes.Contains(line, []byte(":\u00a0")):
		return "a no-break space is used as a separator (use a plain space)"
	}
	return ""
}
