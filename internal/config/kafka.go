package config

import (
	"slices"
	"strings"
)

// class is how kaasd treats a Kafka setting that has no row in Settings.
type class int

const (
	irrelevant  class = iota // logged as ignored
	replaced                 // logged as ignored, with a warning that gives the replacement
	unsupported              // stops startup
)

// rule classifies a group of Kafka settings.
type rule struct {
	class class
	names string // space-separated; a trailing * matches any suffix
	note  string // the subject of irrelevant settings; otherwise the fix
	// accepts reports whether kaasd already behaves as a value asks, which makes
	// the setting irrelevant. An empty value is always accepted.
	accepts func(value string) bool
}

func oneOf(values ...string) func(string) bool {
	return func(v string) bool {
		return slices.ContainsFunc(values, func(want string) bool { return strings.EqualFold(v, want) })
	}
}

func between(lo, hi int64) func(string) bool {
	return func(v string) bool {
		_, err := parseInt(v, lo, hi)
		return err == nil
	}
}

const (
	maxInt  = "2147483647"
	maxLong = "9223372036854775807"
)

// rules covers every Kafka 4.4 broker setting that is not in Settings, and common
// names from older versions and container images. The first match applies.
var rules = []rule{
	{unsupported, "alter.config.policy.class.name create.topic.policy.class.name", "remove it and restrict these operations with ACLs", nil},
	{unsupported, "kaasd.tenant.* kaasd.broker.*", "remove it and store it in the running broker, with kaasd tenant or kafka-configs.sh", nil},
	{unsupported, "client.quota.callback.class", "remove it and set quotas with kaasd quota set", nil},
	{unsupported, "principal.builder.class", "remove it and use ssl.principal.mapping.rules",
		oneOf("org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder")},
	{unsupported, "sasl.server.callback.handler.class", "remove it and create the users with kaasd user add",
		oneOf("org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler")},
	{unsupported, "sasl.server.max.receive.size", "remove it; the limit is always 524288 bytes", between(512<<10, 1<<31)},
	{unsupported, "connection.failed.authentication.delay.ms", "remove it and use max.failed.logins.per.ip; the delay is always 100 ms", between(0, 100)},
	{unsupported, "ssl.cipher.suites", "remove it to use Go's default suites; tls.min.version=1.3 allows only AEAD suites", nil},
	{unsupported, "security.providers ssl.provider ssl.engine.factory.class", "remove it to use Go's TLS implementation", oneOf("SunJSSE")},
	{unsupported, "ssl.keymanager.algorithm ssl.trustmanager.algorithm", "remove it to use standard X.509 validation",
		oneOf("PKIX", "SunX509", "NewSunX509", "X509")},
	{unsupported, "ssl.keystore.type ssl.truststore.type", "convert the store to JKS, PKCS12 or PEM", oneOf("JKS", "PKCS12", "PEM")},
	// Without the provider, a placeholder such as ${env:PASSWORD} would become the password.
	{unsupported, "config.providers", "remove it and replace the placeholders with values or KAFKA_ variables", nil},
	{unsupported, "max.connections.per.ip.overrides", "remove it and use max.connections.per.ip or a firewall", nil},
	{unsupported, "opts.file", "set KAFKA_OPTS instead of KAFKA_OPTS_FILE", nil},
	{unsupported, "host.name", "remove it and put the address in listeners", oneOf("0.0.0.0")},
	{unsupported, "max.decompressed.message.bytes", "remove it and limit batches with message.max.bytes", oneOf("2147483639")},
	{unsupported, "cordoned.log.dirs", "remove it; kaasd creates all partitions in data.dir", nil},
	tieredStorage,
	{unsupported, "process.roles", "do not run kaasd as a dedicated controller; it needs none",
		func(v string) bool { return strings.Contains(strings.ToLower(v), "broker") }},
	quorumVoters,

	{replaced, "advertised.host.name advertised.port", "use advertised.listeners, such as PLAINTEXT://host:9092", nil},
	{replaced, "port", "use listeners", func(v string) bool { return strings.Contains(v, "://") }}, // Kubernetes sets KAFKA_PORT to a URL
	{replaced, "transaction.partition.verification.enable", "transactional writes are always verified", oneOf("true")},
	{replaced, "transaction.two.phase.commit.enable", "two-phase commit (KIP-939) is not available; use ordinary transactions", oneOf("false")},
	{replaced, "quota.producer.default quota.consumer.default", "use quota.model=kafka and kaasd quota set --client-default", oneOf(maxLong)},
	{replaced, "errors.deadletterqueue.auto.create.topics.enable",
		"create each dead-letter topic with errors.deadletterqueue.group.enable=true", oneOf("false")},
	{replaced, "errors.deadletterqueue.topic.name.prefix", "a dead-letter topic needs no prefix; choosing one needs Write on it", nil},
	{replaced, "metadata.log.dir", "metadata is stored in data.dir, or in etcd in cluster mode", nil},
	{replaced, "log.message.timestamp.difference.max.ms", "use log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms", oneOf(maxLong)},
	{replaced, "sasl.jaas.config", "as in Kafka, define PLAIN users in listener.name.NAME.plain.sasl.jaas.config", nil},

	{class: irrelevant, note: "KRaft and ZooKeeper", names: `broker.heartbeat.interval.ms broker.id.generation.enable broker.session.timeout.ms
		controlled.shutdown.* controller.performance.* controller.quorum.* controller.socket.timeout.ms early.start.listeners
		initial.broker.registration.timeout.ms internal.metadata.* metadata.log.* metadata.max.* server.max.startup.time.ms unstable.* zookeeper.*`},
	{class: irrelevant, note: "Replication", names: `alter.log.dirs.* auto.leader.rebalance.enable follower.fetch.* leader.imbalance.*
		num.replica.* replica.* replication.quota.* unclean.leader.election.*`},
	{class: irrelevant, note: "Connections between brokers", names: `inter.broker.* request.timeout.ms sasl.client.callback.handler.class sasl.login.*
		sasl.mechanism.* security.inter.broker.protocol socket.connection.setup.* ssl.endpoint.identification.algorithm ssl.protocol`},
	{class: irrelevant, note: "Kerberos, which cannot be enabled", names: "sasl.kerberos.*"},
	{class: irrelevant, note: "Obtaining OAuth tokens, and scopes, which ACLs do not use", names: `sasl.oauthbearer.assertion.* sasl.oauthbearer.client.*
		sasl.oauthbearer.header.urlencode sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.scope* sasl.oauthbearer.token.endpoint.url`},
	{class: irrelevant, note: "Kafka's own JWT validators; another class stops startup if OAUTHBEARER is enabled", names: jwtValidatorKey},
	{class: irrelevant, note: "Key store changes through the Kafka API", names: "ssl.allow.dn.changes ssl.allow.san.changes"},
	{class: irrelevant, note: "Transaction coordinator tuning", names: "add.partitions.to.txn.* transaction.state.log.*"},
	{class: irrelevant, note: "Share group internals", names: `errors.deadletterqueue.* group.share.assignor.* group.share.dlq.*
		group.share.enable group.share.initialize.* group.share.persister.* share.*`},
	{class: irrelevant, note: "Consumer and streams group internals", names: `group.consumer.assignor.* group.consumer.regex.* group.streams.assignor.*
		group.streams.max.warmup.replicas group.streams.num.warmup.replicas group.streams.topology.*`},
	{class: irrelevant, note: "Group coordinator tuning", names: `group.coordinator.append.* group.coordinator.background.* group.coordinator.cached.*
		group.coordinator.new.enable group.coordinator.threads offsets.commit.* offsets.load.buffer.size offsets.topic.*`},
	{class: irrelevant, note: "Tiered storage", names: "log.local.retention.* log.remote.* remote.*"},
	{class: irrelevant, note: "Log tuning", names: `compression.gzip.level compression.lz4.level compression.zstd.level log.dir.failure.timeout.ms
		log.flush.offset.checkpoint.interval.ms log.flush.start.offset.checkpoint.interval.ms log.index.size.max.bytes log.initial.task.delay.ms
		log.message.format.version log.preallocate log.roll.jitter.* log.segment.delete.delay.ms producer.id.expiration.check.interval.ms`},
	{class: irrelevant, note: "Threads and queues", names: `background.threads delete.records.purgatory.* fetch.purgatory.*
		max.request.partition.size.limit num.io.threads num.network.threads num.recovery.threads.per.data.dir
		producer.purgatory.* queued.max.requests socket.listen.backlog.size`},
	{class: irrelevant, note: "A part of memory.limit bounds fetch sessions", names: `max.incremental.fetch.session.cache.slots`},
	{class: irrelevant, note: "JVM and its metrics", names: `confluent.metrics.* confluent.support.* kafka.metrics.* metric.reporters metrics.num.samples
		metrics.recording.level metrics.sample.window.ms ssl.secure.random.implementation telemetry.max.bytes`},
	{class: irrelevant, note: "Client settings, which Kafka brokers ignore too", names: `sasl.mechanism sasl.mechanisms sasl.password sasl.username
		security.protocol ssl.ca.location ssl.certificate.location ssl.key.location`},
}

// quorumVoters keeps the nodes of a Kafka cluster from starting as unrelated single
// nodes. It does not apply in cluster mode.
var quorumVoters = rule{unsupported, "controller.quorum.voters controller.quorum.bootstrap.servers",
	"list at most one node, or set cluster.etcd.endpoints to run several brokers",
	func(v string) bool { return len(SplitList(v, ",")) <= 1 }}

// tieredStorage does not apply in cluster mode, where the disk does not limit retention.
var tieredStorage = rule{unsupported, "remote.log.storage.system.enable",
	"remove it and size the disk for the full retention, or set cluster.etcd.endpoints to keep all records in a bucket", oneOf("false")}

// unknownSecurity matches misspelled and vendor-specific security settings. It
// applies to names that no other rule matches.
var unknownSecurity = rule{unsupported,
	"authorizer.* sasl.* security.* ssl.* tls.* confluent.authorizer.* confluent.security.* confluent.schema.validator.* ldap.*",
	"correct or remove this unknown security setting", oneOf("false")}

// listenerConnectionLimit applies to listener.name.NAME.max.connections.
var listenerConnectionLimit = rule{unsupported, "max.connections", "remove it and set max.connections for the whole broker", oneOf(maxInt)}

func (r rule) matches(name string) bool {
	for pattern := range strings.FieldsSeq(r.names) {
		if prefix, ok := strings.CutSuffix(pattern, "*"); pattern == name || ok && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

func findRule(name string) (rule, bool) {
	for _, r := range rules {
		if r.matches(name) {
			return r, true
		}
	}
	return rule{}, false
}

// classOf returns the class of a setting that has the given value.
func (r rule) classOf(value string) class {
	if value == "" || r.accepts != nil && r.accepts(value) {
		return irrelevant
	}
	return r.class
}
