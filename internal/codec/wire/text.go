package wire

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"

	"kaasd/internal/codec"
)

// Text writes the hex dump, the tree and any decoding error.
func (d *Dump) Text(w io.Writer) error {
	if err := d.hexDump(w); err != nil {
		return err
	}
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "\n%s\n", line(d.Tree))
	writeTree(out, "", d.Tree.Children)
	if d.Err != nil {
		fmt.Fprintf(out, "\nstopped at %v\n", d.Err)
	}
	return out.Flush()
}

func writeTree(out *bufio.Writer, indent string, nodes []*codec.Node) {
	for i, n := range nodes {
		below := "|   "
		if i == len(nodes)-1 {
			below = "    "
		}
		fmt.Fprintf(out, "%s+-- %s\n", indent, line(n))
		writeTree(out, indent+below, n.Children)
	}
}

// line formats one node, omitting empty parts.
func line(n *codec.Node) string {
	parts := []string{n.Name}
	if n.Type != "" {
		parts = append(parts, n.Type)
	}
	if v := valueText(n); v != "" {
		parts = append(parts, "=", v)
	}
	if note := noteText(n); note != "" {
		parts = append(parts, "("+note+")")
	}
	parts = append(parts, fmt.Sprintf("[0x%04x, %dB]", n.Offset, n.Size))
	if n.About != "" {
		parts = append(parts, n.About)
	}
	return strings.Join(parts, " ")
}

// noteText returns the note, falling back to the quoted text of a short printable byte
// array.
func noteText(n *codec.Node) string {
	b, ok := n.Value.([]byte)
	if n.Note == "" && ok && len(b) > 0 && len(b) <= maxShownBytes && printable(b) == string(b) {
		return strconv.Quote(string(b))
	}
	return n.Note
}

// maxShownBytes is the length at which byte arrays are truncated in text output.
const maxShownBytes = 32

func valueText(n *codec.Node) string {
	if n.Null {
		return "null"
	}
	switch v := n.Value.(type) {
	case nil:
		return ""
	case string:
		if n.Type == "uuid" {
			return v
		}
		return strconv.Quote(v)
	case codec.Count:
		return plural(int(v), "element")
	case codec.Raw:
		return plural(len(v), "byte")
	case []byte:
		return bytesText(v)
	}
	return fmt.Sprint(n.Value)
}

func bytesText(b []byte) string {
	if len(b) == 0 {
		return "empty"
	}
	if len(b) > maxShownBytes {
		return fmt.Sprintf("%x... (%d bytes)", b[:maxShownBytes], len(b))
	}
	return fmt.Sprintf("%x", b)
}

func plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
