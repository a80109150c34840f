package offsetfile

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/input/textfile"
)

var (
	oneGroup = []Entry{{"", "orders", 0, 1500}, {"", "a-very-long-topic-name.with_dots", 1, 0}}
	groups   = []Entry{{`my, "g"; é\x `, "t", 1, 0}, {"#h", "t", 1, 7}, {"g", "123", 0, 2}}
)

var accepted = map[string][]Entry{
	// The output of Kafka 4.4.0.
	"orders,0,1500\n\"a-very-long-topic-name.with_dots\",1,0\n\n": oneGroup,
	"\nWarn: Partition 1 from topic t is empty. Falling back to latest known offset.\n" +
		"orders,0,1500\n\"a-very-long-topic-name.with_dots\",1,0\n\n": oneGroup,
	`"my, ""g""; é\x ",t,1,0` + "\n\"#h\",t,1,7\ng,123,0,2\n\n": groups,

	"# saved, by hand\n orders , 0, 1500 \n,,\n#orders,1,5\na-very-long-topic-name.with_dots,1,0,,":  oneGroup,
	"sep=;\nTopic;Partition;Offset\norders;0;1500\na-very-long-topic-name.with_dots;1;0\n":           oneGroup,
	"offset\ttopic\tpartition\n1500\torders\t0\n0\ta-very-long-topic-name.with_dots\t1\n":            oneGroup,
	"orders,0,1500\na-very-long-topic-name.with_dots,1,0\n\ntopic,partition,offset\norders,0,1500\n": oneGroup,
	`"my, ""g""; é\x ";t;1;0` + "\n\"#h\";t;1;7\n g ;123;0;2":                                        groups,
}

var rejected = map[string]string{
	"\n":                               "has no offsets",
	"topic,partition,offset\n":         "has no offsets",
	`{"groups":[]}`:                    "looks like JSON",
	"bootstrap.servers=localhost:9092": "client properties",
	"\nError: Assignments can only be reset if the group 'g' is inactive, but the current state is Stable.\n": `line 2: "Error: Assign`,
	"t,0,1\nt,0,2\n":       "line 2: t-0 has the offset 2, but 1 in line 1",
	"t,0,1\ng,t,0,2\n":     `line 2: "g,t,0,2" is not topic,partition,offset`,
	"t,0,1\nt,1,\n":        `line 2: "t,1" is not`,
	"t,0,-1\n":             `the offset "-1" is not a number`,
	"t,0,1.23E+11\n":       "plain digits",
	"t;0;1.500\n":          "plain digits",
	"t,2147483648,1\n":     "the partition",
	",t,0,1\n":             "the group is empty",
	"a b,0,1\n":            "topic name",
	"t,0,1\n\"t,1,1\nt,2,": "line 2: extraneous or missing",
}

func TestParse(t *testing.T) {
	for text, want := range accepted {
		got, err := Parse([]byte(text))
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%q: %v (-want +got):\n%s", text, err, diff)
		}
	}
	for text, want := range rejected {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for text := range accepted {
		f.Add([]byte(text))
	}
	for text := range rejected {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := textfile.Decode(data)
		if err != nil {
			return
		}
		entries, err := Parse(text)
		if err != nil {
			return
		}
		for _, e := range entries {
			if strings.ContainsAny(e.Group, "\r\n") { // group export refuses such a name
				return
			}
		}
		var written bytes.Buffer
		Write(&written, entries)
		again, err := Parse(written.Bytes())
		if diff := cmp.Diff(entries, again); err != nil || diff != "" {
			t.Errorf("%q: %v (-first +second):\n%s", &written, err, diff)
		}
	})
}
