package textfile

import (
	"regexp"
	"strconv"
	"strings"
)

// LoginModule is an entry of a JAAS configuration.
type LoginModule struct {
	Context string // the enclosing section of a JAAS file, such as KafkaServer
	Class   string
	Options map[string]string
}

// ParseJAAS parses a sasl.jaas.config value or a decoded JAAS file:
//
//	Class required name="value" name='value' name=value;
//	Context { Class required name="value"; };
//
// Unlike Java, it does not require the class, the control flag or the last
// semicolon, and an unquoted value may contain any character except whitespace
// and ';'. Errors are of type *SyntaxError.
func ParseJAAS(text string) ([]LoginModule, error) {
	p := &jaasParser{text: text, rest: text}
	var modules []LoginModule
	context := ""
	for p.skipSpace(); p.rest != ""; p.skipSpace() {
		if p.accept(";") {
			continue
		}
		if context != "" && p.accept("}") {
			context = ""
			continue
		}
		start := p.rest
		if name := p.token(jaasNameEnd); context == "" && name != "" && p.accept("{") {
			context = name
			continue
		}
		if p.err == nil {
			p.rest = start
			modules = append(modules, p.module(context))
		}
	}
	if context != "" {
		p.fail("missing '}'")
	}
	if p.err != nil {
		return nil, p.err
	}
	return modules, nil
}

// The characters that end an unquoted token.
const (
	jaasSpace    = " \t\r\n\f"
	jaasValueEnd = jaasSpace + ";"
	jaasNameEnd  = jaasValueEnd + `={}"'`
)

var (
	jaasControlFlag = regexp.MustCompile(`^(?i:required|requisite|sufficient|optional)$`)
	jaasOctal       = regexp.MustCompile(`^([0-3][0-7]{2}|[0-7]{1,2})`)
)

type jaasParser struct {
	text string
	rest string // the unread suffix of text; empty after an error
	err  error  // the first error
}

func (p *jaasParser) fail(reason string) {
	if p.err == nil {
		p.err = &SyntaxError{1 + strings.Count(p.text[:len(p.text)-len(p.rest)], "\n"), reason}
	}
	p.rest = ""
}

func (p *jaasParser) module(context string) LoginModule {
	m := LoginModule{Context: context, Options: map[string]string{}}
	for i := 0; !p.accept(";") && p.rest != ""; i++ {
		switch name := p.token(jaasNameEnd); {
		case name == "":
			p.fail("expected an option name or ';'")
		case p.accept("="):
			// Not skipSpace: an unquoted value may start with a slash.
			p.rest = strings.TrimLeft(p.rest, jaasSpace)
			m.Options[name] = p.token(jaasValueEnd)
		case i == 0:
			m.Class = name
		case len(m.Options) > 0 || i > 1:
			p.fail(`expected name="value" or ';' (quote values that contain spaces)`)
		case !jaasControlFlag.MatchString(name):
			p.fail("expected required, requisite, sufficient or optional after the login module class")
		}
	}
	return m
}

// skipSpace skips whitespace, comments and line continuations. In a compose file,
// YAML folds the line break after the backslash into a space.
func (p *jaasParser) skipSpace() {
	for {
		p.rest = strings.TrimLeft(p.rest, jaasSpace)
		switch {
		case len(p.rest) > 1 && p.rest[0] == '\\' && strings.Contains(jaasSpace, p.rest[1:2]):
			p.rest = p.rest[1:]
		case strings.HasPrefix(p.rest, "//"):
			_, p.rest, _ = strings.Cut(p.rest, "\n")
		case strings.HasPrefix(p.rest, "/*"):
			_, rest, closed := strings.Cut(p.rest[2:], "*/")
			if !closed {
				p.fail("unterminated comment")
			}
			p.rest = rest
		default:
			return
		}
	}
}

func (p *jaasParser) accept(punctuation string) (ok bool) {
	p.skipSpace()
	p.rest, ok = strings.CutPrefix(p.rest, punctuation)
	return ok
}

// token reads a quoted string, or the text before the first character in end.
func (p *jaasParser) token(end string) string {
	if p.rest != "" && (p.rest[0] == '"' || p.rest[0] == '\'') {
		return p.quoted()
	}
	n := strings.IndexAny(p.rest, end)
	if n < 0 {
		n = len(p.rest)
	}
	token := p.rest[:n]
	p.rest = p.rest[n:]
	return token
}

// quoted reads a string with the escapes of java.io.StreamTokenizer.
func (p *jaasParser) quoted() string {
	var b strings.Builder
	s := p.rest
	for i := 1; i < len(s) && s[i] != '\n'; i++ {
		c := s[i]
		if c == s[0] {
			p.rest = s[i+1:]
			return b.String()
		}
		if c == '\\' && i+1 < len(s) {
			if digits := jaasOctal.FindString(s[i+1:]); digits != "" {
				code, _ := strconv.ParseUint(digits, 8, 8) // at most 377
				b.WriteRune(rune(code))
				i += len(digits)
				continue
			}
			i++
			c = s[i]
			if j := strings.IndexByte("abfnrtv", c); j >= 0 {
				c = "\a\b\f\n\r\t\v"[j]
			}
		}
		b.WriteByte(c)
	}
	p.fail("unterminated quoted string")
	return ""
}
