package textfile

import (
	"iter"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// Property is an entry of a Java properties file.
type Property struct {
	Key   string
	Value string // keeps trailing whitespace, which Kafka trims when it uses the value
	Line  int    // the line on which the entry starts
}

const propertySpace = " \t\f"

// ParseProperties decodes data and parses it with the syntax of
// java.util.Properties. Data that is not valid UTF-8 is read as ISO 8859-1. The
// result is in file order and includes duplicate keys; in Java the last one wins.
func ParseProperties(data []byte) ([]Property, error) {
	data, err := Decode(data)
	if err == nil && !utf8.Valid(data) {
		data, err = charmap.ISO8859_1.NewDecoder().Bytes(data)
	}
	if err != nil {
		return nil, err
	}
	var properties []Property
	for number, line := range logicalLines(string(data)) {
		rawKey, rawValue := splitProperty(line)
		key, keyOK := unescapeProperty(rawKey)
		value, valueOK := unescapeProperty(rawValue)
		if !keyOK || !valueOK {
			return nil, &SyntaxError{number, `\u must be followed by four hexadecimal digits (write a backslash as \\)`}
		}
		properties = append(properties, Property{key, value, number})
	}
	return properties, nil
}

// logicalLines yields each entry with the number of its first line. A line that
// ends in an odd number of backslashes continues on the next.
func logicalLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		var entry strings.Builder
		number, start := 0, 0
		for line := range strings.SplitSeq(text+"\n", "\n") {
			number++
			line = strings.TrimLeft(line, propertySpace)
			if entry.Len() == 0 {
				if line == "" || line[0] == '#' || line[0] == '!' {
					continue
				}
				start = number
			}
			if backslashes := len(line) - len(strings.TrimRight(line, `\`)); backslashes%2 == 1 {
				entry.WriteString(line[:len(line)-1])
				continue
			}
			if !yield(start, entry.String()+line) {
				return
			}
			entry.Reset()
		}
	}
}

// splitProperty splits an entry at the first unescaped '=', ':' or whitespace.
func splitProperty(line string) (key, value string) {
	end := 0
	for end < len(line) && strings.IndexByte("=:"+propertySpace, line[end]) < 0 {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value = strings.TrimLeft(line[end:], propertySpace)
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = strings.TrimLeft(value[1:], propertySpace)
	}
	return line[:end], value
}

// unescapeProperty works in UTF-16 because two \u escapes may form a surrogate pair.
func unescapeProperty(s string) (_ string, ok bool) {
	if !strings.Contains(s, `\`) {
		return s, true
	}
	var units []uint16
	runes := []rune(s)
	for i := 0; i < len(runes); i++ {
		r := runes[i]
		if r == '\\' && i+1 < len(runes) {
			i++
			r = runes[i]
			if r == 'u' {
				unit, err := strconv.ParseUint(string(runes[i+1:min(i+5, len(runes))]), 16, 16)
				if i += 4; err != nil || i >= len(runes) {
					return "", false
				}
				units = append(units, uint16(unit))
				continue
			}
			if j := strings.IndexRune("tnrf", r); j >= 0 {
				r = rune("\t\n\r\f"[j])
			}
		}
		units = utf16.AppendRune(units, r)
	}
	return string(utf16.Decode(units)), true
}
