package handlers_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"kaasd/internal/auth"
	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/vfs"
	"kaasd/internal/tenant/stored"
	"kaasd/internal/tenantplan"
	"kaasd/test/soak"
)

// importRun is an isolationRun in which red is a namespace, and imports topics of the tenant blue
// and of no tenant. Each of those holds one record: its ID.
type importRun struct {
	*isolationRun
	fileACLs []kafka.ACL
}

var (
	sharedTopics = []string{"blue.a", "blue.b", "ops.a"}
	importNames  = []string{"blue.a", "ops.a", "red"} // isolationRun.name returns them
)

// With random imports, rules, revocations and deletions, a member reads exactly what is both granted
// and imported. Its admin and it change nothing outside, and learn no other name.
func TestMemberReadsWhatIsGrantedAndImported(t *testing.T) {
	soak.RacedInSoak(t)
	covered := map[string]bool{}
	for seed := range soak.Runs(4, 300) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newImportRun(t, seed, covered)
				for step := range 60 {
					r.change()
					r.check("red0")
					r.check("red0.a")
					r.sendRandomRequests(t, 20)
					if step == 30 {
						r.restart(t)
						r.fileACLs = nil
					}
				}
				r.Stop()
			})
		})
	}
	for _, want := range []string{"imports", "read", "denied", "too wide", "missing", "not imported", "deleted red", "deleted blue"} {
		if !covered[want] && !t.Failed() {
			t.Errorf("no seed covers %q", want)
		}
	}
}

func newImportRun(t *testing.T, seed uint64, covered map[string]bool) *importRun {
	r := &importRun{isolationRun: &isolationRun{rand: rand.New(rand.NewPCG(seed, 0)), fs: vfs.Memory(), changed: covered}}
	for _, local := range importNames {
		for _, full := range sharedTopics {
			r.imports = append(r.imports, local+"="+full)
		}
	}
	r.start(t)
	r.Commit(Team("blue", "blue"))
	r.createRed()
	r.populateOutside("blue." + hidden)
	r.populateOutside("ops.a" + hidden)
	for _, name := range sharedTopics {
		r.toggleTopic(name)
	}
	return r
}

func (r *importRun) createRed() {
	r.SetKeys("@red.users=red0,red0.* @red.admins=red0 @red.prefix=inner. @red.namespace=true @red.self_service=true")
	r.importAnew()
}

func (r *importRun) importAnew() {
	var items []string
	for i, j := range r.rand.Perm(3)[:2+r.rand.IntN(2)] {
		items = append(items, importNames[i]+"="+sharedTopics[j])
		if own, exists := r.Metadata.Image().Topic("inner." + importNames[i]); exists {
			r.Commit(metadata.TopicDeleted{ID: own.ID})
		}
	}
	AlterBroker(r.SessionOf("admin"), "", "@red.imports="+strings.Join(items, ",")) // a group may prevent it
}

func (r *importRun) toggleTopic(name string) {
	if t, exists := r.Metadata.Image().Topic(name); exists {
		r.Commit(metadata.TopicDeleted{ID: t.ID})
		return
	}
	id := r.Topic(name, 1).ID
	r.SessionOf("admin").Produce(9, name, id, Batch(id.String()))
}

func (r *importRun) randomRule() kafka.ACL {
	a := kafka.ACL{
		Type: kafka.ResourceTopic, Pattern: kafka.PatternLiteral, Name: choose(r.rand, "*", "blue.a", "blue.b", "ops.a"),
		Principal: "User:" + choose(r.rand, "red0", "red0", "red0.a", "*"), Host: choose(r.rand, "*", "*", "*", "192.0.2.1"),
		Operation: choose(r.rand, kafka.OpAll, kafka.OpAll, kafka.OpRead, kafka.OpWrite), Permission: kafka.PermissionAllow,
	}
	if r.rand.IntN(3) == 0 {
		a.Pattern, a.Name = kafka.PatternPrefixed, choose(r.rand, "blue", "blue.", "blue.a", "ops.", "ops.a")
	}
	if r.rand.IntN(7) == 0 {
		a.Permission = kafka.PermissionDeny
	}
	return a
}

func (r *importRun) change() {
	switch acls := r.Metadata.Image().ACLs(); r.rand.IntN(12) {
	case 0, 1:
		r.importAnew()
	case 2:
		r.toggleTopic(choose(r.rand, sharedTopics...))
	case 3:
		name := choose(r.rand, sharedTopics...)
		r.toggleTopic(name)
		r.toggleTopic(name)
	case 4:
		r.fileACLs = []kafka.ACL{r.randomRule()}
		r.Authorizer.(*auth.Standard).UseFile(auth.NewIndex(r.fileACLs))
	case 5, 6:
		if len(acls) > 0 {
			r.ToggleACL(choose(r.rand, acls...))
		}
	case 7:
		r.replaceTenant(choose(r.rand, "red", "blue"))
	default:
		r.ToggleACL(r.randomRule())
		r.ToggleACL(r.randomRule())
	}
}

// replaceTenant deletes a tenant as kaasd tenant delete does. Red returns at once, and blue the next time.
func (r *importRun) replaceTenant(name string) {
	m := r.Metadata.Image()
	if m.Tenants().Get(name) == nil {
		r.Commit(Team(name, name))
		return
	}
	edit := stored.Edit{Old: m.Tenants(), Next: m.Tenants().With(name, nil)}
	cleanup := tenantplan.Removal{Edit: edit, Cleanup: tenantplan.CleanAccess}.AccessChanges(m)
	r.Commit(append(cleanup, metadata.TenantSet{Name: name})...)
	r.changed["deleted "+name] = true
	if name != "red" {
		return
	}
	r.createRed()
	for _, topic := range sharedTopics {
		if r.grants(r.Metadata.Image().ACLs(), "red0", kafka.OpRead, topic) {
			r.T.Fatalf("the next tenant has a grant for %s", topic)
		}
	}
}

// grants states the manual's rule without the authorizer.
func (r *importRun) grants(acls []kafka.ACL, user string, op kafka.Operation, topic string) (granted bool) {
	hasOwner := strings.HasPrefix(topic, "blue.") && r.Metadata.Image().Tenants().Get("blue") != nil
	for _, a := range acls {
		matches := a.Name == "*" || a.Name == topic || a.Pattern == kafka.PatternPrefixed && strings.HasPrefix(topic, a.Name)
		isForUser := a.Principal == "User:"+user || a.Principal == "User:*"
		isImplied := op == kafka.OpDescribe && a.Permission == kafka.PermissionAllow
		covers := a.Operation == op || a.Operation == kafka.OpAll || isImplied
		isNarrow := a.Name == topic && a.Pattern == kafka.PatternLiteral
		if hasOwner {
			isNarrow = strings.HasPrefix(a.Name, "blue.")
		}
		switch {
		case a.Type != kafka.ResourceTopic || a.Host != "*" || !matches || !isForUser || !covers:
		case a.Permission == kafka.PermissionDeny:
			r.changed["denied"] = true
			return false
		case isNarrow && a.Principal != "User:*":
			granted = true
		default:
			r.changed["too wide"] = true
		}
	}
	return granted
}

// check tries each shared topic by name and by ID.
func (r *importRun) check(user string) {
	m, p := r.Metadata.Image(), r.SessionOf(user)
	defer p.Session.End()
	acls, localOf := slices.Concat(m.ACLs(), r.fileACLs), map[string]string{}
	for _, item := range stored.SplitList(r.red().Configs[stored.KeyImports]) {
		parts := strings.Split(item, "=")
		localOf[parts[len(parts)-1]] = parts[0]
	}
	listed := map[kafka.TopicID]string{}
	for _, t := range p.Send(kafka.KeyMetadata, 12, &message.MetadataRequest{}).Message.(*message.MetadataResponse).Topics {
		listed[t.TopicID] = *t.Name
	}
	for _, full := range sharedTopics {
		local := localOf[full]
		topic, exists := m.Topic(full)
		mayRead, mayDescribe := r.grants(acls, user, kafka.OpRead, full), r.grants(acls, user, kafka.OpDescribe, full)
		byName, byID, listedAs := kafka.TopicAuthorizationFailed.String(), kafka.UnknownTopicID.String(), ""
		switch {
		case local == "":
			r.changed["not imported"] = true
		case mayRead && !exists:
			r.changed["missing"] = true
			byName = kafka.UnknownTopicOrPartition.String()
		case mayRead:
			r.changed["read"] = true
			byName, byID = topic.ID.String(), topic.ID.String()
		case mayDescribe:
			byID = byName
		}
		if mayDescribe {
			listedAs = local
		}
		got, want := map[string]string{}, map[string]string{}
		if local != "" {
			got["by name"], want["by name"] = readFirst(p, 12, local, kafka.TopicID{}), byName
		}
		if exists {
			got["by ID"], want["by ID"] = readFirst(p, 13, "", topic.ID), byID
			got["listed"], want["listed"] = listed[topic.ID], listedAs
		}
		if !maps.Equal(got, want) {
			r.T.Fatalf("%s and %s: got %v, want %v\nimports: %v\nrules: %v", user, full, got, want, localOf, acls)
		}
	}
}

// readFirst returns the values in the first partition of a topic, or the name of the error.
func readFirst(p *Peer, version int16, name string, id kafka.TopicID) string {
	got := p.FetchOne(version, FetchFrom(name, id, 0, 0))
	if got.ErrorCode != kafka.NoError {
		return got.ErrorCode.String()
	}
	return strings.Join(Values(p.T, got.Records.Bytes), ",")
}
