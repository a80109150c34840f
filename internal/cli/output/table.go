package output

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// maxColumnWidth keeps one long name from widening every row. A longer cell is
// printed in full and shifts only the rest of its own row.
const maxColumnWidth = 64

// Table writes rows as left-aligned columns, two spaces apart.
func Table(w io.Writer, indent string, rows [][]string) {
	var widths []int
	for _, row := range rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], min(utf8.RuneCountInString(Printable(cell)), maxColumnWidth))
		}
	}
	for _, row := range rows {
		line := []byte(indent)
		for i, cell := range row {
			line = fmt.Appendf(line, "%-*s  ", widths[i], Printable(cell))
		}
		fmt.Fprintln(w, strings.TrimRight(string(line), " "))
	}
}
