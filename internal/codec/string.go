package codec

import "math"

// never is the first nullable version of a non-nullable field.
const never = math.MaxInt16

// String visits a non-nullable string.
func (c *Cursor) String(name string, v *string, about string) {
	switch c.mode {
	case encoding:
		c.putString(name, *v)
	case decoding:
		at := c.off
		if b := c.takeString(name, never); b != nil && c.charge(at, name, len(b)) {
			setString(v, b)
			c.traceText(at, name, b, about)
		}
	default:
		c.declare(Field{Name: name, Type: "string", About: about})
	}
}

// setString avoids an allocation if a reused message already holds the same string.
func setString(v *string, b []byte) {
	if *v != string(b) {
		*v = string(b)
	}
}

// NullString visits a string that is nullable starting at version since. In earlier
// versions nil encodes as empty.
func (c *Cursor) NullString(name string, since int16, v **string, about string) {
	switch c.mode {
	case encoding:
		c.putNullString(name, since, *v)
	case decoding:
		at := c.off
		b := c.takeString(name, since)
		*v = nil
		if b != nil && c.charge(at, name, len(b)+16) {
			s := string(b)
			*v = &s
		}
		c.traceText(at, name, b, about)
	default:
		*v = new(string)
		c.declare(Field{Name: name, Type: "string", About: about, nullable: c.Version >= since})
	}
}

// optionalString visits a nullable string stored as a value and a presence flag.
func (c *Cursor) optionalString(name string, v *string, has *bool, about string) {
	switch c.mode {
	case encoding:
		if *has || *v != "" {
			c.putString(name, *v)
		} else {
			c.putLength(null, 2)
		}
	case decoding:
		at := c.off
		b := c.takeString(name, 0)
		*v, *has = string(b), b != nil
		c.traceText(at, name, b, about)
	default:
		*has = true
	}
}

// takeString consumes a string and returns its bytes, or nil for null or on error.
func (c *Cursor) takeString(name string, since int16) []byte {
	at := c.off
	n := c.length(name, 2)
	switch {
	case c.err != nil:
		return nil
	case n == null && c.Version < since:
		c.fail(at, name, "null in a non-nullable field")
		return nil
	case n == null:
		return nil
	case n > math.MaxInt16:
		c.fail(at, name, "string of %d bytes is longer than %d", n, math.MaxInt16)
		return nil
	}
	return c.take(name, n)
}

func (c *Cursor) putString(name, s string) {
	if len(s) > math.MaxInt16 {
		c.fail(len(c.buf), name, "string of %d bytes is longer than %d", len(s), math.MaxInt16)
		s = ""
	}
	c.putLength(len(s), 2)
	c.buf = append(c.buf, s...)
}

func (c *Cursor) putNullString(name string, since int16, s *string) {
	switch {
	case s != nil:
		c.putString(name, *s)
	case c.Version >= since:
		c.putLength(null, 2)
	default:
		c.putLength(0, 2)
	}
}

func (c *Cursor) traceText(at int, name string, b []byte, about string) {
	if c.trace != nil && c.err == nil {
		c.trace.text(c, at, b, Node{Name: name, Type: "string", About: about})
	}
}

// Bytes visits a non-nullable byte array. The decoded slice aliases the frame.
func (c *Cursor) Bytes(name string, v *[]byte, about string) { c.bytes(name, false, v, about) }

// OptionalBytes is Bytes for a nullable byte array. It treats null as empty.
func (c *Cursor) OptionalBytes(name string, v *[]byte, about string) { c.bytes(name, true, v, about) }

func (c *Cursor) bytes(name string, nullable bool, v *[]byte, about string) {
	switch c.mode {
	case encoding:
		c.putLength(len(*v), 4)
		c.putBytes(*v)
	case decoding:
		at := c.off
		n := c.length(name, 4)
		if n == null && !nullable {
			c.fail(at, name, "null in a non-nullable field")
			return
		}
		*v = c.take(name, max(n, 0))
		if c.trace != nil && c.err == nil {
			c.trace.blob(c, at, *v, Node{Name: name, Type: "bytes", About: about})
		}
	default:
		c.declare(Field{Name: name, Type: "bytes", About: about})
	}
}
