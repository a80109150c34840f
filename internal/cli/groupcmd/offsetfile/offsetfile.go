// Package offsetfile reads and writes the CSV of kafka-consumer-groups.sh --export and
// --from-file. A line is topic,partition,offset for one group, or group,topic,partition,offset
// for several. Kafka's tool accepts no header, so Write writes none.
package offsetfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
)

// MaxSize is the size limit of a file in bytes.
const MaxSize = 64 << 20

// Entry is a group's offset in one partition.
type Entry struct {
	Group     string // empty in a file without a group column
	Topic     string
	Partition int32
	Offset    int64
}

// Write writes a line for each entry. Either all entries have a group or none.
func Write(w io.Writer, entries []Entry) {
	for _, e := range entries {
		if e.Group != "" {
			fmt.Fprint(w, quote(e.Group), ",")
		}
		fmt.Fprintf(w, "%s,%d,%d\n", e.Topic, e.Partition, e.Offset)
	}
}

var plainName = regexp.MustCompile(`^[\w.-]+$`)

// quote differs from encoding/csv, which leaves a name bare that would start a comment.
func quote(name string) string {
	if plainName.MatchString(name) {
		return name
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}

// kafkaWarning matches what Kafka's tool prints to stdout before the offsets.
var kafkaWarning = regexp.MustCompile(`(?m)^(Warn: Partition \d+ from topic \S+ is empty|WARN: No action will be performed).*$`)

// separatorLine is Excel's way to name the separator.
var separatorLine = regexp.MustCompile(`^sep=.\n`)

// Parse reads decoded text with at least one offset. It also accepts what spreadsheets and people
// add: a header, semicolons or tabs, spaces, empty rows and columns, and # comments. Errors in a line
// are of type *textfile.SyntaxError.
func Parse(text []byte) ([]Entry, error) {
	if trimmed := bytes.TrimSpace(text); bytes.HasPrefix(trimmed, []byte("{")) || bytes.HasPrefix(trimmed, []byte("[")) {
		return nil, errors.New("expected the CSV of kaasd group export, but this looks like JSON")
	}
	entries, err := parse(separatorLine.ReplaceAll(kafkaWarning.ReplaceAll(text, nil), []byte("\n")))
	if err == nil && len(entries) == 0 {
		err = errors.New("the file has no offsets (did the export fail?)")
	}
	if err == nil {
		return entries, nil
	}
	if mismatch := textfile.Mismatch(text, "offsets as CSV"); mismatch != nil {
		return nil, mismatch
	}
	return nil, err
}

func parse(text []byte) ([]Entry, error) {
	rows := newRowReader(text)
	p := parser{seen: map[Entry]occurrence{}}
	for {
		fields, line, err := rows.next()
		if errors.Is(err, io.EOF) {
			return p.entries, nil
		}
		if err == nil && len(fields) > 0 {
			err = p.add(fields, line)
		}
		if err != nil {
			return nil, &textfile.SyntaxError{Line: line, Reason: err.Error()}
		}
	}
}

// rowReader splits text into rows.
type rowReader struct {
	csv   *csv.Reader
	lines [][]byte
}

func newRowReader(text []byte) rowReader {
	r := rowReader{csv.NewReader(bytes.NewReader(text)), bytes.Split(text, []byte("\n"))}
	r.csv.Comma = separator(r.lines)
	r.csv.Comment = '#'
	r.csv.FieldsPerRecord = -1
	r.csv.TrimLeadingSpace = r.csv.Comma != '\t'
	return r
}

// lastSeparator finds the separator before the last field. Only a group's name, which comes
// first, can contain one.
var lastSeparator = regexp.MustCompile(`([,;\t])[^,;\t]*$`)

func separator(lines [][]byte) rune {
	for _, line := range lines {
		match := lastSeparator.FindSubmatch(bytes.TrimSpace(line))
		if match != nil && !bytes.HasPrefix(line, []byte("#")) {
			return rune(match[1][0])
		}
	}
	return ','
}

// next returns the fields of a row without the empty ones at its end, and its line number.
func (r rowReader) next() (fields []string, line int, err error) {
	fields, err = r.csv.Read()
	if e, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, e.StartLine, e.Err
	}
	if err != nil {
		return nil, 0, err
	}
	for i := range fields {
		// Spaces inside quotes can be a part of a group's name.
		line, column := r.csv.FieldPos(i)
		if !bytes.HasPrefix(r.lines[line-1][column-1:], []byte(`"`)) {
			fields[i] = strings.TrimSpace(fields[i])
		}
	}
	for len(fields) > 0 && fields[len(fields)-1] == "" {
		fields = fields[:len(fields)-1]
	}
	line, _ = r.csv.FieldPos(0)
	return fields, line, nil
}

// allColumns are in Kafka's order. A file for one group lacks the first.
var allColumns = []string{"group", "topic", "partition", "offset"}

type parser struct {
	columns []string // set by the first row
	entries []Entry
	seen    map[Entry]occurrence // by an Entry without its offset
}

type occurrence struct {
	line   int
	offset int64
}

func (p *parser) add(fields []string, line int) error {
	if p.columns == nil {
		if len(fields) != 3 && len(fields) != 4 {
			return fmt.Errorf("%.80q is not topic,partition,offset or group,topic,partition,offset", strings.Join(fields, ","))
		}
		p.columns = allColumns[len(allColumns)-len(fields):]
	}
	if len(fields) != len(p.columns) {
		return fmt.Errorf("%.80q is not %s, as the first row is", strings.Join(fields, ","), strings.Join(p.columns, ","))
	}
	if header := p.header(fields); header != nil {
		p.columns = header
		return nil
	}
	e, err := p.entry(fields)
	if err != nil {
		return err
	}
	key := Entry{Group: e.Group, Topic: e.Topic, Partition: e.Partition}
	switch earlier, repeated := p.seen[key]; {
	case !repeated:
		p.seen[key] = occurrence{line, e.Offset}
		p.entries = append(p.entries, e)
	case earlier.offset != e.Offset:
		return fmt.Errorf("%s-%d has the offset %d, but %d in line %d (keep one)", e.Topic, e.Partition, e.Offset, earlier.offset, earlier.line)
	}
	return nil
}

// header returns nil unless the fields name the columns, in any order.
func (p *parser) header(fields []string) (columns []string) {
	for _, field := range fields {
		name := strings.ToLower(strings.TrimSpace(field))
		if !slices.Contains(p.columns, name) || slices.Contains(columns, name) {
			return nil
		}
		columns = append(columns, name)
	}
	return columns
}

func (p *parser) entry(fields []string) (e Entry, err error) {
	field := func(column string) string { return strings.TrimSpace(fields[slices.Index(p.columns, column)]) }
	if i := slices.Index(p.columns, "group"); i >= 0 {
		if e.Group = fields[i]; e.Group == "" {
			return e, errors.New("the group is empty")
		}
	}
	e.Topic = field("topic")
	if err := kafka.CheckTopicName(e.Topic); err != nil {
		return e, fmt.Errorf("%s (the columns are %s)", kafka.MessageOf(err), strings.Join(p.columns, ","))
	}
	number := func(column string, bits int) (uint64, error) {
		n, err := strconv.ParseUint(field(column), 10, bits)
		if err != nil {
			return 0, fmt.Errorf("the %s %.40q is not a number from 0 to %d in plain digits (the columns are %s)",
				column, field(column), uint64(1)<<bits-1, strings.Join(p.columns, ","))
		}
		return n, nil
	}
	partition, err := number("partition", 31)
	if err != nil {
		return e, err
	}
	offset, err := number("offset", 63)
	e.Partition = int32(partition)
	e.Offset = int64(offset)
	return e, err
}
