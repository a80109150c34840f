package codec

// NameKind says what a string field holds, for a Translator. The zero value is a string that
// holds no name.
type NameKind uint8

// The kinds of names.
const (
	TopicName NameKind = iota + 1
	ID                 // of a group or a transactional producer
	Text               // for people; it may quote names
	// Verbatim is a name whose meaning depends on other fields. No Translator sees it.
	Verbatim
)

// Translator converts between the names that a client uses and those of the broker.
type Translator interface {
	// Inward converts a name in a request.
	Inward(kind NameKind, name string) string
	// Outward converts a name in a response. It reports false for one that the client must not
	// see, which is then left out of an array, or else replaced with the empty string.
	Outward(kind NameKind, name string) (string, bool)
}

// Translated is a Message whose names are translated: inward when it is decoded, and outward
// when it is encoded. Encoding leaves the Message as it is.
type Translated struct {
	Message Message
	Names   Translator
}

// Fields implements Message.
func (t Translated) Fields(c *Cursor) {
	c.names = t.Names
	t.Message.Fields(c)
}

// Names visits string fields that hold one kind of name. Its methods are those of Cursor.
type Names struct {
	c    *Cursor
	kind NameKind
}

// As marks the field that is visited through the result.
func (c *Cursor) As(kind NameKind) Names {
	if c.schema != nil {
		c.schema.kind = kind
	}
	return Names{c, kind}
}

func (n Names) translates(m mode) bool {
	return n.c.names != nil && n.c.mode == m && n.kind != Verbatim
}

// String visits a non-nullable name.
func (n Names) String(name string, v *string, about string) {
	if n.translates(encoding) {
		n.c.putString(name, n.outward(*v))
		return
	}
	n.c.String(name, v, about)
	if n.translates(decoding) {
		n.inward(name, v)
	}
}

// NullString visits a name that is nullable starting at version since.
func (n Names) NullString(name string, since int16, v **string, about string) {
	if n.translates(encoding) && *v != nil {
		n.c.putString(name, n.outward(**v))
		return
	}
	n.c.NullString(name, since, v, about)
	if n.translates(decoding) && *v != nil {
		n.inward(name, *v)
	}
}

// Strings visits a non-nullable array of names.
func (n Names) Strings(name string, v *[]string, about string) { n.NullStrings(name, never, v, about) }

// NullStrings visits an array of names that is nullable (nil) starting at version since.
func (n Names) NullStrings(name string, since int16, v *[]string, about string) {
	if n.translates(encoding) && *v != nil {
		visible := make([]string, 0, len(*v))
		for _, stored := range *v {
			if local, ok := n.c.names.Outward(n.kind, stored); ok {
				visible = append(visible, local)
			}
		}
		n.c.NullStrings(name, since, &visible, about)
		return
	}
	n.c.NullStrings(name, since, v, about)
	if n.translates(decoding) {
		for i := range *v {
			n.inward(name, &(*v)[i])
		}
	}
}

func (n Names) inward(name string, v *string) {
	if n.c.err != nil {
		return
	}
	stored := n.c.names.Inward(n.kind, *v)
	if n.c.charge(n.c.off, name, len(stored)-len(*v)) {
		*v = stored
	}
}

func (n Names) outward(stored string) string {
	if local, ok := n.c.names.Outward(n.kind, stored); ok {
		return local
	}
	return ""
}
