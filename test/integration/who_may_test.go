package integration

import (
	"crypto/x509/pkix"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"kaasd/internal/admin"
	"kaasd/internal/auth"
	"kaasd/internal/auth/certificate"
	"kaasd/internal/auth/oauth/oauthtest"
	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/codec/message"
	"kaasd/internal/config"
	"kaasd/internal/input/watch"
	"kaasd/internal/kafka"
	"kaasd/internal/server"
	"kaasd/test/soak"
)

// The kinds of broker, in the order of the columns of waysToConnect.
var kindsOfBroker = []struct {
	name   string
	access config.Access
}{
	{"no logins", config.Access{}},
	{"logins", config.Access{}},
	{"super.users", config.Access{SuperUsers: []string{"User:admin", "User:ops"}}},
	{"authorizer", config.Access{Enabled: true, SuperUsers: []string{"User:admin", "User:ops"}}},
	{"allow.everyone", config.Access{Enabled: true, SuperUsers: []string{"User:admin", "User:ops"}, AllowEveryoneIfNoACL: true}},
}

// What a client may do on a broker without ACLs.
const (
	noListener = "-"
	noLogin    = "no login"
	nothing    = ""
	useTopics  = "a b describe"
	administer = "a b describe alter"
)

// The broker only sees these addresses. Every connection is to loopback.
const containerHost, container, otherContainer = "192.0.2.1", "192.0.2.5", "192.0.2.9"

// remoteAnonymous has the rights of a client without a login that is not local.
var remoteAnonymous = [5]string{administer, useTopics, useTopics, nothing, administer}

var waysToConnect = []struct {
	name    string
	connect func(*accessBroker) *rawClient // nil if the login fails
	want    [5]string
}{
	{"no login, from loopback", overLoopback, [5]string{administer, administer, useTopics, nothing, administer}},
	{"no login, from IPv6 loopback", anonymousBetween("::1", "::1"), [5]string{administer, administer, useTopics, nothing, administer}},
	{"no login, from elsewhere", anonymousBetween(otherContainer, container), remoteAnonymous},
	{"no login, from elsewhere to loopback", anonymousBetween(otherContainer, "127.0.0.1"), remoteAnonymous},
	// The first two look like the container's host, to which the broker advertises localhost.
	{"no login, from another machine through docker-proxy", anonymousBetween(containerHost, container), remoteAnonymous},
	{"no login, from another container through a published port", anonymousBetween(containerHost, container), remoteAnonymous},
	{"no login, through Istio's sidecar", anonymousBetween("127.0.0.6", container), remoteAnonymous},
	{"no login, through an advertised HAProxy", throughAdvertisedProxy, remoteAnonymous},
	// A proxy that the listener does not advertise is the first row.
	{"admin's password", byPassword("admin"), [5]string{noListener, administer, administer, administer, administer}},
	{"alice's password", byPassword("alice"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
	{"bob's password", byPassword("bob"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
	{"the password of a user ANONYMOUS", byPassword("ANONYMOUS"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
	{"billing's certificate", byCertificate("billing"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
	{"a certificate for admin", byCertificate("admin"), [5]string{noListener, noLogin, noLogin, noLogin, noLogin}},
	{"OAuth for carol", byOAuth("carol"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
	{"OAuth for ops", byOAuth("ops"), [5]string{noListener, useTopics, administer, administer, administer}},
	{"OAuth for admin", byOAuth("admin"), [5]string{noListener, noLogin, noLogin, noLogin, noLogin}},
	{"OAuth for ANONYMOUS", byOAuth("ANONYMOUS"), [5]string{noListener, noLogin, useTopics, nothing, administer}},
	{"admin's token", byToken("admin"), [5]string{noListener, administer, administer, administer, administer}},
	{"alice's token", byToken("alice"), [5]string{noListener, useTopics, useTopics, nothing, administer}},
}

// accessBroker has the topics a and b, and every kind of login.
type accessBroker struct {
	*brokertest.Broker
	t      *testing.T
	pki    *testPKI
	signer *oauthtest.Signer
	tokens map[string]*issuedToken
	next   atomic.Pointer[connectionEnds] // of the next connection

	file  string
	users map[string][]string // the entries of the file, each with its ACLs
}

type connectionEnds struct{ peer, local net.Addr }

type pretendingListener struct {
	net.Listener
	next *atomic.Pointer[connectionEnds]
}

type pretendingConn struct {
	net.Conn
	*connectionEnds
}

func (l pretendingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return pretendingConn{conn, l.next.Load()}, nil
}

func (c pretendingConn) RemoteAddr() net.Addr { return c.peer }
func (c pretendingConn) LocalAddr() net.Addr  { return c.local }

func startAccessBroker(t *testing.T, kind int, users ...string) *accessBroker {
	b := &accessBroker{
		t: t, pki: newTestPKI(t), signer: oauthtest.NewSigner(t), tokens: map[string]*issuedToken{},
		file: filepath.Join(t.TempDir(), "credentials.json"), users: map[string][]string{},
	}
	for _, user := range users {
		b.users[user] = nil
	}
	replaceFile(t, b.file, b.fileText())
	rules, err := auth.ParseMappingRules("RULE:^CN=(.*)$/$1/")
	noErrors(t, err)
	b.Broker = brokertest.Start(t, withTokenKey("key"), b.pki.listeners, func(c *broker.Config) {
		c.Access, c.CredentialsFile, c.OAuth = kindsOfBroker[kind].access, b.file, b.signer.Options
		c.SASLMechanisms = append(c.SASLMechanisms, auth.OAuthBearer)
		c.TLS.ClientAuth, c.TLS.Names = certificate.Required, rules
		c.CredentialsRequiredFor = []string{"certificate"}
		c.ContainerHost = []netip.Addr{netip.MustParseAddr(containerHost)}
		c.Network.FailedLoginsPerIP = 0
		c.Network.Bind = func(network, address string) (net.Listener, error) {
			l, err := net.Listen(network, address)
			return pretendingListener{l, &b.next}, err
		}
		if kind == 0 {
			c.Listeners, c.CredentialsRequiredFor = c.Listeners[:1], nil
		}
		c.Listeners = append(c.Listeners, server.Listener{
			Name: proxiedListener, Protocol: server.Plaintext, Address: "127.0.0.1:0", Host: "kafka.example", Pinned: true,
		})
	})
	operator := overLoopback(b)
	if _, hasAdmin := b.users["admin"]; kind > 0 && hasAdmin {
		operator = byPassword("admin")(b)
		for _, user := range []string{"admin", "alice"} {
			b.tokens[user] = byPassword(user)(b).createToken(user)
		}
	}
	operator.newTopic("a")
	operator.newTopic("b")
	return b
}

func (b *accessBroker) fileText() string {
	var entries []string
	for _, user := range slices.Sorted(maps.Keys(b.users)) {
		login := `"authType":"plain","plainPassword":"secret"`
		if user == "billing" {
			login = `"authType":"tls","tlsCN":"billing"`
		}
		entries = append(entries, fmt.Sprintf(`{"username":%q,%s,"acls":[%s]}`, user, login, strings.Join(b.users[user], ",")))
	}
	return `{"version":2,"users":[` + strings.Join(entries, ",") + `]}`
}

// pretend sets the addresses of the next connection. Each client has had a response before the next one connects.
func (b *accessBroker) pretend(peer, local string) {
	b.next.Store(&connectionEnds{&net.TCPAddr{IP: net.ParseIP(peer), Port: 1}, &net.TCPAddr{IP: net.ParseIP(local), Port: 2}})
}

// anonymousBetween connects to a listener that advertises a loopback address.
func anonymousBetween(peer, local string) func(*accessBroker) *rawClient {
	return func(b *accessBroker) *rawClient { return b.dialAnonymous("PLAINTEXT", peer, local) }
}

func overLoopback(b *accessBroker) *rawClient { return anonymousBetween("127.0.0.1", "127.0.0.1")(b) }

const proxiedListener = "PROXIED"

func throughAdvertisedProxy(b *accessBroker) *rawClient {
	return b.dialAnonymous(proxiedListener, "127.0.0.1", "127.0.0.1")
}

func (b *accessBroker) dialAnonymous(listener, peer, local string) *rawClient {
	b.pretend(peer, local)
	all := b.Listeners()
	p := dial(b.t, all[slices.IndexFunc(all, func(l server.Listener) bool { return l.Name == listener })].Address)
	call[message.ApiVersionsResponse](p, 0, &message.ApiVersionsRequest{})
	return p
}

// bySASL connects from loopback, where a login must not inherit the rights of ANONYMOUS.
func bySASL(login func(*accessBroker, *rawClient) kafka.Code) func(*accessBroker) *rawClient {
	return func(b *accessBroker) *rawClient {
		b.pretend("127.0.0.1", "127.0.0.1")
		if p := dial(b.t, b.SASL); login(b, p) == kafka.NoError {
			return p
		}
		return nil
	}
}

func byPassword(user string) func(*accessBroker) *rawClient {
	return bySASL(func(_ *accessBroker, p *rawClient) kafka.Code { return p.login(user, "secret") })
}

func byOAuth(subject string) func(*accessBroker) *rawClient {
	return bySASL(func(b *accessBroker, p *rawClient) kafka.Code {
		return p.sendBearer(b.signer.Token(oauthtest.Claims{"sub": subject})).ErrorCode
	})
}

func byToken(owner string) func(*accessBroker) *rawClient {
	return bySASL(func(b *accessBroker, p *rawClient) kafka.Code { return p.loginWithToken(b.tokens[owner]) })
}

func byCertificate(name string) func(*accessBroker) *rawClient {
	return func(b *accessBroker) *rawClient {
		b.pretend("127.0.0.1", "127.0.0.1")
		p, err := dialTLS(b.t, b.SSL, b.pki.client(pkix.Name{CommonName: name}))
		if err != nil {
			return nil
		}
		_, _ = p.Write([]byte{0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0, 0}) // ApiVersions, which a rejected client never gets
		size := make([]byte, 4)
		if _, err := io.ReadFull(p, size); err != nil {
			return nil
		}
		_, _ = io.CopyN(io.Discard, p, int64(binary.BigEndian.Uint32(size)))
		return p
	}
}

// rightsOf lists what a client may do: write to the topics a and b, and describe and alter quotas.
func rightsOf(p *rawClient) string {
	if p == nil {
		return noLogin
	}
	defer p.Close()
	var rights []string
	note := func(right string, code kafka.Code) {
		if code == kafka.NoError {
			rights = append(rights, right)
		}
	}
	for _, topic := range []string{"a", "b"} {
		got, _ := p.produce(topic, batch(1))
		note(topic, got.ErrorCode)
	}
	note("describe", call[message.DescribeClientQuotasResponse](p, 1, &message.DescribeClientQuotasRequest{}).ErrorCode)
	note("alter", p.alterAll(1, true, entry("dave", set("producer_byte_rate", 1e9)))[0].ErrorCode)
	return strings.Join(rights, " ")
}

// everyRight returns what each way to connect allows.
func (b *accessBroker) everyRight() map[string]bool {
	all := map[string]bool{}
	for _, way := range waysToConnect {
		if !slices.Contains(way.want[1:], useTopics) {
			continue // nothing changes for it, and a failed login takes time
		}
		if rights := rightsOf(way.connect(b)); rights != noLogin {
			for right := range strings.FieldsSeq(rights) {
				all[way.name+": "+right] = true
			}
		}
	}
	return all
}

func (p *rawClient) addACL(a kafka.ACL) error {
	r := call[message.CreateAclsResponse](p, 3, &message.CreateAclsRequest{Creations: []message.CreateAclsCreation{{
		ResourceType: int8(a.Type), ResourceName: a.Name, ResourcePatternType: int8(kafka.PatternLiteral),
		Principal: a.Principal, Host: "*", Operation: int8(a.Operation), PermissionType: int8(a.Permission),
	}}}).Results[0]
	if r.ErrorCode != kafka.NoError {
		return kafka.Errorf(r.ErrorCode, "%s", deref(r.ErrorMessage))
	}
	return nil
}

// change makes a random change, and returns its description. grants says whether it adds or removes.
func (b *accessBroker) change(rng *rand.Rand, named bool) (what string, grants bool) {
	pick := func(choices ...string) string { return choices[rng.IntN(len(choices))] }
	user := pick("alice", "bob", "billing")
	rule := kafka.ACL{
		Type: kafka.ResourceTopic, Name: pick("a", "b", "*"), Principal: "User:" + pick(user, "carol", "ANONYMOUS", "*"),
		Operation: []kafka.Operation{kafka.OpWrite, kafka.OpDescribe}[rng.IntN(2)], Permission: kafka.PermissionAllow,
	}
	inFile := fmt.Sprintf(`{"resource":{"type":"topic","name":%q},"operations":["Write"]}`, rule.Name)
	if rng.IntN(3) == 0 {
		rule.Type, rule.Name = kafka.ResourceCluster, kafka.Cluster.Name
		rule.Operation = []kafka.Operation{kafka.OpAlterConfigs, kafka.OpDescribeConfigs}[rng.IntN(2)]
		inFile = `{"resource":{"type":"cluster"},"operations":["AlterConfigs"]}`
	}
	operator := byPassword("admin")(b)
	defer operator.Close()
	before := maps.Clone(b.users)
	var err error
	switch rng.IntN(7) {
	case 0:
		rule.Permission = kafka.PermissionDeny
		noErrors(b.t, operator.addACL(rule))
		return "add " + rule.String(), false
	case 1, 2:
		what, grants = "add "+rule.String(), true
		err = operator.addACL(rule)
	case 3:
		call[message.DeleteAclsResponse](operator, 3, &message.DeleteAclsRequest{Filters: []message.DeleteAclsFilter{{
			ResourceTypeFilter: int8(rule.Type), PatternTypeFilter: 1, Operation: 1, PermissionType: int8(kafka.PermissionAllow),
		}}})
		return "remove the ALLOW rules on each " + rule.Type.String(), false
	case 4, 5:
		what, grants = "give "+user+" an entry with "+inFile, true
		b.users[user] = append(slices.Clone(b.users[user]), inFile)
		err = b.reload()
	default:
		delete(b.users, user)
		noErrors(b.t, b.reload())
		return "remove " + user, false
	}
	if wantRefusal := !named && rule.NeedsAuthorizer(); strings.Contains(fmt.Sprint(err), "authorizer.class.name=acl") != wantRefusal {
		b.t.Fatalf("%s: got %v, want a refusal = %t", what, err, wantRefusal)
	}
	if err != nil {
		b.users = before
		noErrors(b.t, b.reload())
	}
	return what, grants
}

func (b *accessBroker) reload() error {
	replaceFile(b.t, b.file, b.fileText())
	return b.Reload(watch.TriggerSignal).Err
}

func TestWhoMayDoWhat(t *testing.T) {
	t.Parallel()
	for i, kind := range kindsOfBroker {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			b := startAccessBroker(t, i, "admin", "alice", "bob", "billing", "ANONYMOUS")
			for _, way := range waysToConnect {
				if want := way.want[i]; want != noListener {
					if got := rightsOf(way.connect(b)); got != want {
						t.Errorf("%s: got %q, want %q", way.name, got, want)
					}
				}
			}
			if i == 0 {
				return // it takes no rules
			}
			// A grant stops nobody, and a revocation opens nothing. Only Kafka's allow.everyone breaks that.
			var accidents []string
			rng, before := rand.New(rand.NewPCG(1, uint64(i))), b.everyRight()
			for range soak.Runs(25, 400) {
				what, grants := b.change(rng, kind.access.Enabled)
				after := b.everyRight()
				fewer, more := after, before
				if grants {
					fewer, more = before, after
				}
				for right := range fewer {
					if !more[right] {
						accidents = append(accidents, fmt.Sprintf("%q has changed %q", what, right))
					}
				}
				before = after
			}
			if got := len(accidents) > 0; got != kind.access.AllowEveryoneIfNoACL {
				t.Errorf("got the accidents %q, want some = %t", accidents, !got)
			}
		})
	}
}

func TestDenialOfARemoteAnonymousClientNamesTheRemedies(t *testing.T) {
	t.Parallel()
	b := startAccessBroker(t, 1, "admin", "alice")
	// The web UI, which is open on the container's host, must not suggest commands without a login.
	expectEqual(t, "anonymous_admin", getJSON[admin.Status](t, b.Broker, "/v1/status").AnonymousAdmin, false)
	p := throughAdvertisedProxy(b)
	got := deref(p.alterAll(1, true, entry("dave", set("producer_byte_rate", 1e9)))[0].ErrorMessage)
	if !strings.Contains(got, "log in as admin, or set super.users=User:admin;User:ANONYMOUS") {
		t.Errorf("got %q, want both remedies", got)
	}
}

// Nobody has chosen the default name, so it needs a password or an entry.
func TestDefaultSuperUserNeedsTheOperatorsWord(t *testing.T) {
	t.Parallel()
	b := startAccessBroker(t, 1, "alice")
	token := byPassword("alice")(b).createToken("alice")
	for entry, want := range map[string]string{
		`{"username":"alice","authType":"external"}`:          noLogin + "," + noLogin,
		`{"username":"admin","authType":"external"}`:          administer + "," + noLogin,
		`{"username":"admin","authType":"tls","tlsCN":"ops"}`: noLogin + "," + administer,
	} {
		reloadCredentials(t, b.Broker, b.file, usersFile(entry))
		if got := rightsOf(byOAuth("admin")(b)) + "," + rightsOf(byCertificate("ops")(b)); got != want {
			t.Errorf("%s: got %q for OAuth and a certificate, want %q", entry, got, want)
		}
	}
	expectEqual(t, "the token of a removed user", dial(t, b.SASL).loginWithToken(token), kafka.SASLAuthenticationFailed)
}

func TestNoTokenIsAnonymous(t *testing.T) {
	t.Parallel()
	signer := oauthtest.NewSigner(t)
	b := &accessBroker{t: t, signer: signer}
	b.Broker = brokertest.Start(t, withNamedAuthorizer, func(c *broker.Config) {
		c.OAuth, c.SASLMechanisms = signer.Options, []string{auth.OAuthBearer}
	})
	for subject, isRejected := range map[string]bool{"ANONYMOUS": true, "alice": false} {
		expectEqual(t, "rejection of "+subject, rightsOf(byOAuth(subject)(b)) == noLogin, isRejected)
	}
}
