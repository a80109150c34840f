package wire

import (
	"bufio"
	"fmt"
	"io"
)

const bytesPerRow = 16

// hexDump writes the frame as rows of offset, hex and ASCII.
func (d *Dump) hexDump(w io.Writer) error {
	out := bufio.NewWriter(w)
	for at := 0; at < len(d.Frame); at += bytesPerRow {
		row := d.Frame[at:min(at+bytesPerRow, len(d.Frame))]
		fmt.Fprintf(out, "%04x  %-*s  |%s|\n", at, 3*bytesPerRow-1, fmt.Sprintf("% x", row), printable(row))
	}
	return out.Flush()
}

func printable(row []byte) string {
	text := make([]byte, len(row))
	for i, c := range row {
		text[i] = '.'
		if ' ' <= c && c <= '~' {
			text[i] = c
		}
	}
	return string(text)
}
