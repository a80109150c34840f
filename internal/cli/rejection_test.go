package cli

import (
	"strings"
	"testing"

	"kaasd/internal/cli/exit"
)

func TestRejectionsNameWhatToChange(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("topic create t u")
	b.must("topic produce t")
	reader := b.addUser("reader")
	b.must("acl add --user reader --topic t --operation read")
	const needsWrite = `\(producing requires Write on topic t;`
	reader.wantError("topic produce t", exit.Rejected, needsWrite)
	reader.wantError("perf produce --topic t --bytes 1", exit.Rejected, needsWrite)
	for _, flags := range []string{"", " --follow"} {
		reader.wantError("topic consume t --group g"+flags, exit.Rejected, `requires Read on group g;`)
		reader.wantError("topic consume u"+flags, exit.Rejected, `requires Read on topic u;`)
	}
	reader.wantError("perf consume --topic u", exit.Rejected, `requires Read on topic u;`)
	reader.wantError("topic trim t --to latest --yes", exit.Rejected, `Delete to delete or trim`)
	b.must("acl add --user reader --topic u --operation write")
	reader.wantError("topic produce t", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED.*"+needsWrite)

	b.must("tenant create shop --max-groups 1 --max-storage 1KiB --client-properties DIR/shop.properties")
	shop := b.as("shop")
	shop.must("topic create shop.t")
	shop.must("topic consume shop.t --group shop.first")
	for _, flags := range []string{"", " --follow"} {
		shop.wantError("topic consume shop.t --group shop.second"+flags, exit.Rejected, `tenant has reached max_groups`)
	}
	const brokerMessage = `POLICY_VIOLATION: .*"shop" .*max_storage is 1`
	shop.wantError("perf produce --topic shop.t --duration 1m --rate 1MiB", exit.Rejected, brokerMessage)
	shop.wantError("topic produce shop.t --key "+strings.Repeat("k", 2000), exit.Rejected, brokerMessage)
}
