package auth

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode"
	"unicode/utf8"
)

// javaPattern is a Java regular expression compiled with Go's regexp, which also prefers
// the leftmost alternative. Constructs that Go lacks (lookaround, backreferences,
// possessive quantifiers) or interprets differently are rejected.
type javaPattern struct {
	whole *regexp.Regexp // matches the entire input
	first *regexp.Regexp // finds the first match
	// next finds a later match. Its input starts one rune early, so that ^ and \b behave
	// as they do in the full text.
	next  *regexp.Regexp
	names []string // group names by index
}

func compileJava(pattern string) (*javaPattern, error) {
	if err := checkPortable(pattern); err != nil {
		return nil, fmt.Errorf("pattern: %w", err)
	}
	tree, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, fmt.Errorf("pattern: %w (lookaround, backreferences and possessive repetition are not supported)", err)
	}
	walk(tree, useJavaDot)
	p := &javaPattern{names: tree.CapNames()}
	text := tree.String()
	for _, c := range []struct {
		into *(*regexp.Regexp)
		text string
	}{
		{&p.whole, `\A(?:` + text + `)\z`},
		{&p.first, text},
		{&p.next, `\A(?s:.)(?s:.*?)(` + text + `)`},
	} {
		if *c.into, err = regexp.Compile(c.text); err != nil {
			return nil, fmt.Errorf("pattern: %w", err)
		}
	}
	return p, nil
}

func walk(tree *syntax.Regexp, change func(*syntax.Regexp)) {
	change(tree)
	for _, sub := range tree.Sub {
		walk(sub, change)
	}
}

// useJavaDot makes "." exclude all of Java's line terminators, not only LF.
func useJavaDot(node *syntax.Regexp) {
	if node.Op == syntax.OpAnyCharNotNL {
		node.Op = syntax.OpCharClass
		node.Rune = []rune{0, '\n' - 1, '\n' + 1, '\r' - 1, '\r' + 1, '\u0084', '\u0086', '\u2027', '\u202a', unicode.MaxRune}
	}
}

// checkPortable rejects constructs that have different meanings in Java and Go.
func checkPortable(pattern string) error {
	class := -1 // start of the current character class, or -1
	for i := 0; i < len(pattern); i++ {
		rest := pattern[i:]
		switch {
		case strings.HasPrefix(rest, `\Q`):
			end := strings.Index(rest, `\E`)
			if end < 0 {
				return nil
			}
			i += end + 1
		case rest[0] == '\\':
			n, err := checkEscape(rest)
			if err != nil {
				return err
			}
			i += n - 1
		case class >= 0 && rest[0] == ']' && i > class+1:
			class = -1
		case class >= 0 && (rest[0] == '[' || strings.HasPrefix(rest, "&&")):
			return errors.New("nested character classes and && are not supported (expand the class, and write a literal [ as \\[)")
		case class < 0 && rest[0] == '[':
			class = i
			if strings.HasPrefix(rest, "[^") {
				class, i = i+1, i+1
			}
		case class < 0 && rest[0] == '{' && !repetition.MatchString(rest):
			return errors.New("{ begins a repetition such as {2,3} (write a literal { as \\{)")
		case class < 0 && flagU.MatchString(rest):
			return errors.New("the flag U is not supported")
		}
	}
	return nil
}

var (
	repetition     = regexp.MustCompile(`^\{\d+(,\d*)?\}`)
	escapeInBraces = regexp.MustCompile(`^\\[pPx]\{[^}]*\}`)
	flagU          = regexp.MustCompile(`^\(\?[a-zA-Z-]*U`)
)

// checkEscape returns the length of an escape sequence, or an error if it is not
// portable.
func checkEscape(rest string) (int, error) {
	if braced := escapeInBraces.FindString(rest); braced != "" {
		return len(braced), nil
	}
	if len(rest) < 2 {
		return 0, errors.New("trailing backslash")
	}
	if c := rest[1]; c == 'v' || c >= '1' && c <= '9' {
		return 0, fmt.Errorf(`\%c is not supported`, c)
	}
	return 2, nil
}

// replaceAll replaces every match as Java does. Unlike in Go, an empty match may
// directly follow another match.
func (p *javaPattern) replaceAll(text string, with replacement) string {
	var b strings.Builder
	done := 0
	for m := p.first.FindStringSubmatchIndex(text); m != nil; {
		b.WriteString(text[done:m[0]])
		with.write(&b, text, m)
		done = m[1]
		from := m[1]
		if m[0] == m[1] { // advance by one rune after an empty match
			_, n := utf8.DecodeRuneInString(text[from:])
			from += n
			if n == 0 {
				break
			}
		}
		m = p.find(text, from)
	}
	b.WriteString(text[done:])
	return b.String()
}

// find returns the first match at or after from, which must be positive.
func (p *javaPattern) find(text string, from int) []int {
	_, n := utf8.DecodeLastRuneInString(text[:from])
	m := p.next.FindStringSubmatchIndex(text[from-n:])
	if m == nil {
		return nil
	}
	m = m[2:] // group 1 of p.next is the whole match
	for i := range m {
		if m[i] >= 0 {
			m[i] += from - n
		}
	}
	return m
}
