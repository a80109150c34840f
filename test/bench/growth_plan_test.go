//go:build e2e

package bench

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"kaasd/test/harness"
)

// plan runs tenant commands with --dry-run beside n tenants. Each has 10 topics, a password, and an
// outsider with an ACL. The user lake may use every topic.
func (g *growth) plan() {
	client := g.start("--authorizer-class-name", "acl", "--super-users", "User:ANONYMOUS", "--memory-limit", "4GiB")
	defer client.Close()
	admin, ctx := kadm.NewClient(client), g.b.Context()
	allow := func(user, topic string) {
		results, err := admin.CreateACLs(ctx,
			kadm.NewACLs().Allow("User:"+user).Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
		check(g.b, err)
		check(g.b, results[0].Err)
	}
	allow("lake", "*")
	var configs []kadm.AlterConfig
	var passwords []kadm.UpsertSCRAM
	for i := range g.n {
		name := fmt.Sprint("t", i)
		keys := [][2]string{{"users", name + "," + name + ".*"}, {"admins", name}, {"prefix", name + "."}}
		for _, key := range append(keys, poolLimits...) {
			configs = append(configs, kadm.AlterConfig{Name: "kaasd.tenant." + name + "." + key[0], Value: &key[1]})
		}
		passwords = append(passwords, kadm.UpsertSCRAM{User: name, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: name})
		var topics []string
		for j := range 10 {
			topics = append(topics, fmt.Sprint(name, ".", j))
		}
		created, err := admin.CreateTopics(ctx, 1, 1, nil, topics...)
		check(g.b, err)
		check(g.b, created.Error())
		allow("reader-"+name, topics[0])
	}
	users, err := admin.AlterUserSCRAMs(ctx, nil, passwords)
	check(g.b, err)
	check(g.b, users.Error())
	altered, err := admin.AlterBrokerConfigs(ctx, configs)
	check(g.b, err)
	check(g.b, altered[0].Err)

	g.dryRun("access", "set t1 --access acl --unset admins", "user t1 would lose all rights on topic t1.0")
	g.dryRun("join", "set t1 --users t1,lake --namespace --adopt", fmt.Sprintf("and %d more would change", 10*g.n-15))
	g.dryRun("delete", "delete t1", "user reader-t1 would lose all rights")
}

// dryRun records the broker's CPU time for a tenant command, and how long the whole command takes.
func (g *growth) dryRun(name, line, want string) {
	const repeat = 5
	args := append(strings.Fields("tenant "+line), "--dry-run", "--bootstrap-server", g.broker.Address)
	start := time.Now()
	g.measure(name, repeat, func() {
		if out, err := harness.Command(g.broker.Binary, args...).CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			g.b.Fatalf("%s: got %v, want %q in:\n%s", line, err, want, out)
		}
	})
	g.record(name+"-wall-ms", time.Since(start).Seconds()*1e3/repeat)
}
