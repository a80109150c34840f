package integration

import (
	"crypto/x509/pkix"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"kaasd/internal/auth/oauth/oauthtest"
	"kaasd/internal/codec/message"
	"kaasd/internal/kafka"
	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"
)

// TestReleasedInterfaces fails if something that a release offered to programs is gone.
// docs/internals/testing.md says how to record a release.
func TestReleasedInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	t.Parallel()
	for name, probe := range map[string]func(*testing.T, *released.Interface){"commands": probeCommands, "single-node": probeSingleNode} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			released.Check(t, name, "0.1.0", probe)
		})
	}
}

// probeSingleNode covers a broker of each quota model, with every optional feature enabled.
func probeSingleNode(t *testing.T, in *released.Interface) {
	c, pki := newCommandProbe(t, in), newTestPKI(t)
	var probes []*brokerProbe
	for _, model := range []string{"user", "kafka"} {
		dir, ssl := probeFiles(t, in.Release), harness.FreeAddress()
		settings := optionalFeatures(t, in.Release, dir, pki)
		settings["quota.model"], settings["listeners"] = model, ",SSL://"+ssl
		if model == "user" {
			delete(settings, "quota.policy.file")
		}
		b := &brokerProbe{commandProbe: c, target: " (" + model + " model)", dir: dir, nodes: []*node{c.start(settings)}}
		probes = append(probes, b)

		p := dial(t, b.nodes[0].plain)
		mustDialTLS(t, ssl, pki.client(pkix.Name{CommonName: "carol"})).versions()
		if in.Release.Since("0.2.0") {
			p.newTopic("payments")
			populateTransactions(p)
			populateGroups(&shareClient{rawClient: p, topic: p.newTopic("t")})
		}
		b.prepare()
		b.runAll(changingCommands)
	}
	source, target := probes[0].nodes[0], probes[1].nodes[0]
	c.runAll("cluster compare --from-bootstrap $OTHER", "", map[string]string{"OTHER": source.plain, "BROKER": target.plain})
	in.Repeat(func() {
		for _, b := range probes {
			b.round()
		}
	}, "json kaasd storage verify ")
	for _, b := range probes {
		noErrors(t, b.nodes[0].Stop())
		b.runAll("storage verify $DATA")
		in.AddLog(b.nodes[0].Output())
	}
}

func optionalFeatures(t *testing.T, r released.Release, dir string, pki *testPKI) map[string]string {
	replaceFile(t, filepath.Join(dir, "web.yml"), "")
	replaceFile(t, filepath.Join(dir, "advertised"), "SSL://localhost:9093\n")
	settings := map[string]string{
		"credentials.file": filepath.Join(dir, "credentials.json"), "quota.policy.file": filepath.Join(dir, "policy.yaml"),
		"advertised.listeners.file": filepath.Join(dir, "advertised"), "http.config.file": filepath.Join(dir, "web.yml"),
		"tls.cert.file": pki.path("tls.crt"), "tls.key.file": pki.path("tls.key"), "tls.client.ca.file": pki.path("ca.crt"),
		"ssl.client.auth": "requested", "http.enable.lifecycle": "true", "http.enable.pprof": "true",
		"authorizer.class.name": "acl", "allow.everyone.if.no.acl.found": "true", "delegation.token.secret.key": fixtureTokenKey,
		"group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0",
		"sasl.oauthbearer.jwks.endpoint.url": "file://" + oauthtest.NewSigner(t).Path,
		"sasl.oauthbearer.expected.issuer":   "issuer", "sasl.oauthbearer.expected.audience": "audience",
		// The open transaction of populateTransactions must not time out during one probe only.
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "2147483647",
	}
	if r.Since("0.2.0") {
		settings["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-512,OAUTHBEARER"
	}
	return settings
}

// brokerProbe uses a single node or a cluster.
type brokerProbe struct {
	*commandProbe
	nodes  []*node
	target string // distinguishes the exit codes
	dir    string // from probeFiles
}

const busyPartitions = 4

func (b *brokerProbe) runAll(lines string) {
	n := b.nodes[0]
	b.commandProbe.runAll(lines, b.target, map[string]string{"DIR": b.dir, "BROKER": n.plain, "SASL": n.sasl, "HTTP": n.http, "DATA": n.dataDir})
}

// prepare creates the topic and the groups, and causes the errors that have metrics.
func (b *brokerProbe) prepare() {
	t, address := b.t, b.nodes[0].plain
	client := newClient(t, address)
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(t.Context(), busyPartitions, 1, nil, "busy")
	noErrors(t, err)
	produceN(t, client, "busy", 10, 10)
	member := newClient(t, address, kgo.ConsumerGroup("active"), kgo.ConsumeTopics("busy"), kgo.DisableAutoCommit())
	noErrors(t, member.PollFetches(t.Context()).Err(), member.CommitUncommittedOffsets(t.Context()))
	member.PauseFetchTopics("busy")
	noErrors(t, admin.CommitAllOffsets(t.Context(), "idle", kadm.OffsetsList{{Topic: "busy", LeaderEpoch: -1}}.Offsets()))

	for _, api := range dial(t, address).versions().ApiKeys {
		b.addVersions(api)
	}
	dial(t, address).alterAll(1, false, message.AlterClientQuotasEntry{
		Entity: entityOf(named(kafka.EntityClientID, "creator")), Ops: ops(set(kafka.ControllerMutationRate, 0.001))})
	dial(t, b.nodes[0].sasl).login("alice", "wrong")
	unsupported := dial(t, address)
	unsupported.writeRaw(framed(header(120, 0)))
	unsupported.expectClosed()
}

func (b *brokerProbe) addVersions(api message.ApiVersionsResponseKey) {
	for v := api.MinVersion; v <= api.MaxVersion; v++ {
		b.in.Add("api %d %s v%d", api.ApiKey, api.ApiKey, v)
	}
}

// round exceeds each kind of limit, and reads everything that reports it.
func (b *brokerProbe) round() {
	for _, n := range b.nodes {
		b.sendTraffic(n)
	}
	for _, n := range b.nodes {
		b.readRoutes(n.http)
	}
	// The commands omit a rate of zero, and on a busy machine the traffic above is long past.
	for line := range strings.Lines(strings.TrimSpace(usageCommands)) {
		for _, n := range b.nodes {
			b.sendObservedTraffic(n)
		}
		b.runAll(line)
	}
}

// sendTraffic reads no responses, because the broker may delay them.
func (b *brokerProbe) sendTraffic(n *node) {
	produce, fetch := produceRequest("busy", 1, batch(20_000)), fetchRequest("busy", 0)
	fetch.MaxBytes = 100_000
	for index := int32(1); index < busyPartitions; index++ {
		data, position := produce.TopicData[0].PartitionData[0], fetch.Topics[0].Partitions[0]
		data.Index, position.Partition = index, index
		produce.TopicData[0].PartitionData = append(produce.TopicData[0].PartitionData, data)
		fetch.Topics[0].Partitions = append(fetch.Topics[0].Partitions, position)
	}
	connect := func(clientID string) *rawClient {
		p := dial(b.t, n.plain)
		p.clientID = clientID
		return p
	}
	dialAs(b.t, n.sasl, "alice", "a-secret").send(9, produce)
	dialAs(b.t, n.sasl, "alice", "a-secret").send(11, fetch)
	for _, clientID := range []string{"pooled", "observed-1", "observed-2", "exempt", "other"} {
		connect(clientID).send(9, produce)
		connect(clientID).send(11, fetch)
	}
	connect("creator").send(7, &message.CreateTopicsRequest{Topics: []message.CreateTopicsTopic{{Name: "created", NumPartitions: 1, ReplicationFactor: 1}}})
	connect("described").flexibleVersions()
}

// sendObservedTraffic exceeds the limit that is only observed.
func (b *brokerProbe) sendObservedTraffic(n *node) {
	p := dial(b.t, n.plain)
	p.clientID = "observed-1"
	for index := range int32(busyPartitions) {
		produce := produceRequest("busy", 1, batch(20_000))
		produce.TopicData[0].PartitionData[0].Index = index
		p.send(9, produce)
	}
}

var probeParameters = map[string]string{
	"user": "alice", "client_id": "pooled", "ip": "192.0.2.1", "application": "pooled", "pool": "tiny",
	"throttled": "true", "rejected": "true", "limit": "1", "sort": "use", "search": "b", "group": "application",
}

// readRoutes requests each route on the index page, alone and with each of its parameters.
func (b *brokerProbe) readRoutes(address string) {
	for _, line := range matches(`(?m)^\s*(/.*)`, b.in.AddRoute(address, "GET", "/")) {
		path, method := strings.Fields(line)[0], "GET"
		if strings.Contains(line, "POST") {
			method = "POST"
		}
		body := b.in.AddRoute(address, method, path)
		if path == "/metrics" {
			b.in.AddMetrics(body)
		}
		for _, parameter := range matches(`\?(\w+)`, []byte(line)) {
			b.in.AddRoute(address, method, path+"?"+parameter+"="+probeParameters[parameter])
		}
		if len(b.nodes) > 1 && strings.HasPrefix(path, "/v1/") && b.Since("0.3.0") {
			b.in.AddRoute(address, method, path+"?brokers=all")
		}
	}
}
