package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"kaasd/internal/cli/client"
	"kaasd/internal/cli/exit"
)

func (b sharedBroker) writeFile(name, text string) {
	b.t.Helper()
	b.check(os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600))
}

// startWithGroups has the groups g and h at 3 and 1 of the four records in each of t-0 and t-1.
func startWithGroups(t *testing.T) sharedBroker {
	b := startShared(t)
	b.must("topic create t --partitions 2")
	for partition := range int32(2) {
		b.produceAged("t", partition, 3*time.Hour, 2*time.Hour, 30*time.Minute, time.Minute)
	}
	b.must("group reset g --topic t --to 3 --yes")
	b.must("group reset h --topic t --to 1 --yes")
	return b
}

func TestExportRewindAndRestore(t *testing.T) {
	t.Parallel()
	b := startWithGroups(t)
	b.must("group reset queue --share --topic t:0 --to 2 --yes")
	const one, all = "t,0,3\nt,1,3\n", "g,t,0,3\ng,t,1,3\nh,t,0,1\nh,t,1,1\n"
	b.want("group export g", "^"+one+"exported 2 offsets\n$")
	b.want("group export", "^"+all+"skipped: queue is a share group")
	b.want("group export queue", "^t,0,2\nnote: the file has only the start offsets")
	b.wantError("group export g gg", exit.Rejected, `^kaasd: .* has no group "gg"`)
	b.wantError("group export g -o json", exit.Usage)
	b.writeFile("one.csv", one)
	b.writeFile("all.csv", all)

	b.want("group reset g --to 1h --yes", `t +0 +3 +2\n`, "makes group g read up to 2 records again")
	b.want("group reset h --to 1h --yes", `t +0 +1 +2\n`, "makes group h skip up to 2 records")
	b.wantError("group reset g --from-file DIR/one.csv", exit.Usage, "use --yes")
	b.want("group reset --from-file DIR/all.csv --dry-run", `h +t +1 +2 +1\n`)
	b.want("group export", "^g,t,0,2\ng,t,1,2\nh,t,0,2\nh,t,1,2\n")
	b.want("group reset g --from-file DIR/all.csv --topic t:1 --yes", "reset 1 offset of group g", "other groups in .*: h\n")
	b.want("group export", "^g,t,0,2\ng,t,1,3\nh,t,0,2\nh,t,1,2\n")
	b.want("group reset --from-file DIR/all.csv --yes -o json", `^\{"applied":true,"groups":\[\{"group":"g",.*"group":"h"`)
	b.want("group export", "^"+all)

	b.want("group reset copy --from-file DIR/one.csv --yes -o json", `"old":null,"new":3,"applied":true`, "does not exist yet")
	b.want("group reset queue --from-file DIR/one.csv --yes", "reset 2 offsets")
	b.want("group describe queue", `share, Empty, 0 members, lag 2`)
}

func TestRestoreSaysWhatItCannotRestore(t *testing.T) {
	t.Parallel()
	b := startWithGroups(t)
	b.must("topic trim t --to 1 --yes")
	tests := []struct {
		file, args string
		code       int
		want       string
	}{
		{"t,0,0\nt,1,9\n", "g --dry-run", exit.OK, `(?s)before the start of t-0 \(offset 1\).*beyond the end of t-1 \(offset 4\)`},
		{"t,0,2\n", "g --dry-run", exit.OK, "not changed: the file has no offset of group g for t-1"},
		{fmt.Sprintf("t,0,%d\n", time.Now().UnixMilli()), "g --yes", exit.Input, "looks like a Unix time"},
		{"t,0,2\nt,1,x\n", "g --yes", exit.Input, `offsets.csv:2: the offset "x"`},
		{"t,0,2\nt,2,2\n", "g --yes", exit.Usage, "has no partition 2"},
		{"g,t,0,2\nh,missing,0,2\n", "--yes", exit.Rejected, "UNKNOWN_TOPIC_OR_PARTITION"},
		{"h,t,0,2\n", "g --yes", exit.Input, "has no offsets for the selected group"},
		{"t,0,2\n", "--yes", exit.Usage, "missing NAME"},
		{"t,0,2\n", "g --to 1 --yes", exit.Usage, "mutually exclusive"},
	}
	for _, tt := range tests {
		b.writeFile("offsets.csv", tt.file)
		b.wantError("group reset --from-file DIR/offsets.csv "+tt.args, tt.code, tt.want)
	}
	b.want("group export g", "^t,0,3\nt,1,3\n")

	b.must("topic alter t --partitions 3 --yes")
	b.want("group reset g --to earliest --dry-run", "not changed: 1 partition of topic t, in which the group has no offset")

	_, err := b.connect().SetGroupOffsets(t.Context(), client.Group{Name: "a\rb"}, client.Offsets{{Topic: "t"}: 1})
	b.check(err)
	b.wantError("group export", exit.Failed, `^kaasd: the name of group .* cannot be a field`)
}

func TestLagIsThatOfTheMetrics(t *testing.T) {
	t.Parallel()
	b := startWithGroups(t)
	b.must("topic trim t --to 3 --partition 0 --yes")
	_, err := b.connect().SetGroupOffsets(t.Context(), client.Group{Name: "h"}, client.Offsets{{Topic: "t", Partition: 1}: 9})
	b.check(err)
	b.wantWithout("group describe g", "note")
	b.want("group describe h", `lag 1\n`, `t +0 +1 +4 +1 `, `t +1 +9 +4 +0 `,
		"omits up to 2 records that were deleted before it got there: t-0", "beyond the end of t-1")
}
