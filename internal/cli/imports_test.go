package cli

import (
	"testing"

	"kaasd/internal/cli/exit"
)

func TestTeamsShareATopic(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	web, ads := b.createTenant("web", "--namespace"), b.createTenant("ads", "--namespace")
	web.must("topic create events")
	web.must("topic produce events")
	web.want("acl add --user ads --operation read --topic events", `full name "web\.events".*imports`)
	const add = "tenant set ads --imports clicks=web.events"
	ads.wantError(add, exit.Rejected, "--self-service")
	b.want("tenant set ads --self-service", `able to import .*User:ads .*web\.events`)
	ads.want(add, `user ads will now gain read, describe rights on topic web\.events`)
	ads.want("topic consume clicks --group g", "record")
	web.must("topic produce events")
	ads.want("group describe g", `clicks +0 +1 +2 +1`)
	ads.want("topic describe clicks", "topic clicks: 1 partition\n")
	ads.wantError("topic produce clicks", exit.Rejected, "unless it is an import")
	ads.wantError("topic delete clicks --yes", exit.Rejected, `\(an import is read-only\)\s*$`)
	ads.want("tenant describe", `imports +clicks=web\.events`)
	b.want("tenant export", `imports: \[.?clicks=web\.events`)

	ads.must("topic create own")
	target := b.createTenant("copy", "--namespace")
	target.must("topic copy --all --from-command-config DIR/ads.properties --from-bootstrap " + b.address)
	target.want("topic list", `REPLICAS +SIZE\nown [^\n]*\n$`)

	web.want("topic describe events", "imported by tenant ads")
	b.want("tenant delete web --delete-data --dry-run", `user ads would lose read, describe rights on topic web\.events`)
	web.want("topic delete events --yes", "warning: topic events is imported by tenant ads")
	web.must("topic create events")
	web.must("topic produce events")
	ads.want("topic consume clicks --group g", "record")
	ads.want("tenant set ads --imports clicks=web.other", `web\.other instead of web\.events \(stop its consumers first`)

	b.want("tenant delete ads --delete-data --yes", `acl +allow User:ads .*web\.events`)
	web.want("topic consume events", "record")
	ads = b.as("next")
	b.must("tenant create ads --namespace --imports clicks=web.events --client-properties DIR/next.properties")
	ads.wantError("topic consume clicks", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED", "for an import its owner")
}
