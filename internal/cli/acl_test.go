package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/internal/cli/aclrule"
	"kaasd/internal/cli/exit"
)

func TestFullAccessCoversOnePrefix(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.must("acl add --user search --full-access search.")
	b.must("acl add --user other --full-access other.")
	b.want("acl list --user search",
		`topic +search\. +prefixed +all`, `group +search\. +prefixed +all`, `transactional-id +search\. +prefixed +all`)
	b.want("acl remove --user search --full-access search. --yes", "removed 3 ACLs")
	if out := b.must("acl list"); strings.Contains(out, "search") || strings.Count(out, "User:other") != 3 {
		t.Errorf("got %q, want only the three ACLs of the other user", out)
	}
	for flags, want := range map[string]string{
		"--full-access=":              "is not the beginning of a name",
		"--full-access a.*":           "without",
		"--full-access a. --topic b":  "use a second command",
		"--full-access a. --cluster":  "use a second command",
		"--full-access a. --producer": "use a second command",
	} {
		b.wantError("acl add --user a "+flags, exit.Usage, want)
	}
}

func TestListShowsTheRuleThatRejectsARecord(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	ann := b.addUser("ann")
	b.must("topic create t")
	b.must("acl add --user ann --topic t --operation write")
	ann.must("topic produce t")
	b.wantWithout("acl add --user ann --topic t --operation write --deny --host 127.0.0.0/8", "note")
	ann.wantError("topic produce t", exit.Rejected)
	b.want("acl list --user ann --topic t --host 127.0.0.1", `\* +allow`, `127\.0\.0\.0/8 +deny`)
	b.wantWithout("acl list --user ann --topic t --host 10.0.0.1", "deny")
	b.want("acl list --user ann --topic t --host localhost", `no client has the host "localhost"`)
	b.want("acl add --user ann --topic t --operation write,read",
		"1 of these ACLs exists already", "1 denial takes precedence, such as: deny User:ann from 127.0.0.0/8")
}

func TestRightsWithoutAnACLAreNamed(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	b.createTenant("shop", "")
	b.want("acl list --user shop.app", `shop\.app is in tenant shop, and needs no ACL for the names that begin with "shop\."`)
	b.want("acl list --user admin", "admin is a super user")
	b.want("acl add --user admin --topic t --operation write --deny", "admin is a super user, to whom no ACL applies")
	b.wantWithout("acl list --user ann", "note")
}

func TestRulesThatCannotMatchAreRefusedButRemovable(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	for _, rule := range [][3]string{
		{"User:ann", "localhost", "t"}, {"User:ann", "10.1.2.999", "t"}, {"User:ann", "*", "orders.[a-z]+"},
		{"user:ann", "*", "t"}, {"User:", "*", "t"}, {"Group:devs", "*", "t"},
	} {
		flags := " --principal " + rule[0] + " --host " + rule[1] + " --topic " + rule[2] + " --operation write --deny"
		b.wantError("acl add"+flags, exit.Usage)
		_, err := b.connect().AddACLs(t.Context(), []aclrule.ACL{{
			Principal: rule[0], Host: rule[1], Permission: kmsg.ACLPermissionTypeDeny, Operation: aclrule.Operation(kmsg.ACLOperationWrite),
			Type: kmsg.ACLResourceTypeTopic, Name: rule[2], Pattern: kmsg.ACLResourcePatternTypeLiteral,
		}})
		b.check(err)
		b.want("acl list", "deny")
		b.want("acl list"+flags, "deny")
		b.want("acl remove --yes"+flags, "removed 1 ACL")
	}
	b.want("acl add --user ann,bob --topic t --operation write", "added 1 ACL", `note: user "ann,bob" is one name with a comma`)
}

func TestTwoPhaseCommitIsListedAndRemovedByName(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	const rule = " --user ann --transactional-id tx --operation "
	b.want("acl add"+rule+"write,TwoPhaseCommit", "added 2 ACLs", "two-phase-commit has no effect")
	b.want("acl list", `literal +write,two-phase-commit\n`)
	b.want("acl list -o json"+rule+"TWO_PHASE_COMMIT", `"operation":"TWO_PHASE_COMMIT"`)
	b.want("acl remove --yes"+rule+"two-phase-commit", "removed 1 ACL")
	b.want("acl list -o json", `^\{"acls":\[\{[^{]*"operation":"WRITE"[^{]*\}\]\}\n`)
	b.wantError("acl add --user ann --topic t --operation two-phase-commit", exit.Usage, "does not apply to a topic")
	b.wantError("acl list"+rule+"any", exit.Usage, "unknown operation")
}

func TestRulesWithoutEffectInATenantGetANote(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	web := b.createTenant("web", "--namespace --restricted web.ro")
	b.createTenant("ads", "--namespace")
	b.wantError("acl add --user web.app --deny --operation read --topic salaries", exit.Rejected, `would deny nothing.* full name "web\.salaries"`)
	b.wantWithout("acl list --user web.app", "salaries")
	b.wantWithout("acl add --user web.app --deny --operation read --topic web.salaries", "note")
	b.want("acl add --user ads --operation read --topic web.events", `no effect on it until the tenant imports`)
	// The admin gets the same note for a member of another namespace as for any outsider.
	for _, user := range []string{"ads", "ann"} {
		web.want("acl add --operation write --topic events --user "+user,
			"note: "+user+` is not a member of tenant web, and must use the full name "web\.events"; if it is in a namespace`)
	}
	for _, command := range []string{"add", "list", "remove --yes"} {
		command = "acl " + command + " --consumer --topic events --group g --user "
		web.want(command+"web.app", `needs no ACL .* kaasd tenant set web --restricted '?web\.ro,web\.app`)
		web.wantWithout(command+"web.ro", "note")
	}
}

func TestRuleForAllUsersStaysInItsNamespace(t *testing.T) {
	t.Parallel()
	b := startShared(t)
	bank := b.createTenant("bank", "--namespace --restricted bank.ro")
	ads := b.createTenant("ads", "")
	bank.must("topic create rates")
	bank.wantWithout("acl add --user * --operation read --topic *", "note")
	bank.addUser("bank.ro").must("topic consume rates")
	ads.wantError("topic consume bank.rates", exit.Rejected, "TOPIC_AUTHORIZATION_FAILED")
}
