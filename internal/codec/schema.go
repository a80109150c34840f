package codec

import "slices"

// Field describes a message field across all versions.
type Field struct {
	Name     string
	Type     string
	About    string
	Kind     NameKind // of a string field; see Cursor.As
	Tag      int      // tag number, or -1 if never tagged
	Versions []int16  // versions that have the field, ascending
	Nullable []int16  // versions that allow null
	Tagged   []int16  // versions in which it is tagged
	Fields   []*Field

	nullable bool // in the current version
}

// Describe merges the fields of all versions of a message. It starts with the highest,
// so that a retired field is listed before its replacement. flexible is the first
// flexible version.
func Describe(lowest, highest, flexible int16, message func() Message) []*Field {
	root := new(Field)
	for v := highest; v >= lowest; v-- {
		c := newCursor(describing, v, v >= flexible)
		c.schema = &schema{level: root, tagged: -1}
		walk(c, message())
		c.free()
	}
	return root.Fields
}

// Fill populates m as a minimal message: one element per array, batch in every records
// field, no nulls and no tags.
func Fill(version int16, flexible bool, batch []byte, m Message) {
	c := newCursor(describing, version, flexible)
	defer c.free()
	c.batch = batch
	walk(c, m)
}

// schema is the current position in the tree that Describe builds. It is nil during
// Fill.
type schema struct {
	level  *Field   // parent of the fields being visited
	next   int      // insertion index in level.Fields
	tagged int      // number of the open tag, or -1
	kind   NameKind // of the next field
}

// schemaPosition is saved by open and restored by close.
type schemaPosition struct {
	level *Field
	next  int
}

// declare records that the current version has field f.
func (c *Cursor) declare(f Field) *Field {
	s := c.schema
	if s == nil {
		return nil
	}
	fields := &s.level.Fields
	at := slices.IndexFunc(*fields, func(known *Field) bool { return known.Name == f.Name })
	if at < 0 {
		at = s.next
		f.Tag = -1
		*fields = slices.Insert(*fields, at, &f)
	}
	known := (*fields)[at]
	known.addVersion(c.Version, f.nullable, s.tagged)
	known.Kind = s.kind
	s.next, s.tagged, s.kind = at+1, -1, 0
	return known
}

func (f *Field) addVersion(version int16, nullable bool, tag int) {
	f.Versions = slices.Insert(f.Versions, 0, version)
	if nullable {
		f.Nullable = slices.Insert(f.Nullable, 0, version)
	}
	if tag >= 0 {
		f.Tag = tag
		f.Tagged = slices.Insert(f.Tagged, 0, version)
	}
}

// open declares a field whose own fields follow.
func (c *Cursor) open(f Field) schemaPosition {
	known := c.declare(f)
	if known == nil {
		return schemaPosition{}
	}
	outer := schemaPosition{c.schema.level, c.schema.next}
	c.schema.level, c.schema.next = known, 0
	return outer
}

func (c *Cursor) close(outer schemaPosition) {
	if c.schema != nil {
		c.schema.level, c.schema.next = outer.level, outer.next
	}
}

// tag marks the next field as tagged. It returns false during Fill, which omits tags.
func (s *schema) tag(number uint32) bool {
	if s == nil {
		return false
	}
	s.tagged = int(number)
	return true
}
