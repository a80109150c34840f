package records

import (
	"bufio"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/cli/output"
)

// printer writes a line for each record. It says once where a line of text differs from the record.
type printer struct {
	Consumer
	w       *bufio.Writer // keeps its first error
	notes   *notes
	records int
}

func (p *printer) full() bool { return p.MaxRecords > 0 && p.records >= p.MaxRecords }

// remaining returns 0 if there is no limit.
func (p *printer) remaining() int { return max(p.MaxRecords-p.records, 0) }

func (p *printer) print(r *kgo.Record) error {
	p.records++
	if p.JSON {
		return writeJSON(p.w, r)
	}
	if p.KeySeparator != "" {
		key := p.text(r, r.Key)
		if strings.Contains(key, p.KeySeparator) {
			p.notes.once("note: the key at offset %d of %s-%d contains the separator (use another one, or -o json)",
				r.Offset, r.Topic, r.Partition)
		}
		_, _ = p.w.WriteString(key + p.KeySeparator)
	}
	if r.Value == nil {
		p.notes.once("note: tombstones are shown as null, first at offset %d of %s-%d (use -o json to tell them from text)",
			r.Offset, r.Topic, r.Partition)
	}
	_, _ = p.w.WriteString(p.text(r, r.Value))
	return p.w.WriteByte('\n')
}

// text returns the key or value b of r. It escapes even for a pipe, which often ends at a terminal.
func (p *printer) text(r *kgo.Record, b []byte) string {
	if b == nil {
		return "null"
	}
	raw := string(b)
	if p.Raw {
		return raw
	}
	text := output.PrintableData(raw)
	if text != raw {
		p.notes.once("note: control characters and binary data are shown as escapes, first at offset %d of %s-%d "+
			"(use -o json or --raw for the exact bytes)", r.Offset, r.Topic, r.Partition)
	}
	return text
}
