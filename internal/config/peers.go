package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

const oneBrokerOrCluster = "for one broker, remove the other brokers and set replication factors and minimum ISRs to 1; " +
	"for several, set cluster.etcd.endpoints as in docs/cluster.md"

// checkExpectedPeers keeps the brokers of a Kafka cluster from starting as unrelated single
// nodes, which would split the records among them. A broker that has data only gets a
// warning, so that an upgrade stops nothing.
func (l *loader) checkExpectedPeers(entries []entry) {
	if l.clustered() {
		return
	}
	properties := l.effectiveProperties(entries)
	replicas, needsPeers := findReplicas(properties)
	coordinator, joins := l.findCoordinator(properties)
	switch {
	case needsPeers && joins && !l.holdsData(l.dataDir()):
		l.check(replicas.errorf("%s needs several brokers and %s joins a cluster, but this broker would be a separate single node (%s)",
			replicas.text, coordinator.label(), oneBrokerOrCluster))
	case needsPeers && joins:
		l.warnf("%s=%s needs several brokers and %s joins a cluster, but this broker is a separate single node (%s)",
			replicas.label(), replicas.text, coordinator.label(), oneBrokerOrCluster)
	case needsPeers:
		l.warnf("%s=%s needs several brokers, but this broker is a single node (%s)", replicas.label(), replicas.text, oneBrokerOrCluster)
	case joins:
		l.warnf("%s joins no cluster: this broker is a single node (%s)", coordinator.label(), oneBrokerOrCluster)
	}
}

// effectiveProperties returns the winning entry of each setting and each ignored property.
func (l *loader) effectiveProperties(ignored []entry) map[string]entry {
	all := maps.Clone(l.values)
	for _, e := range ignored {
		if e.source >= all[e.property()].source {
			all[e.property()] = e
		}
	}
	return all
}

// findReplicas returns a setting that one broker cannot satisfy.
func findReplicas(properties map[string]entry) (entry, bool) {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		countsBrokers := strings.HasSuffix(name, "replication.factor") || strings.HasSuffix(name, ".min.isr") || name == "min.insync.replicas"
		if n, _ := strconv.Atoi(properties[name].text); countsBrokers && n > 1 {
			return properties[name], true
		}
	}
	return entry{}, false
}

// findCoordinator returns a setting that refers to ZooKeeper or a separate controller.
func (l *loader) findCoordinator(properties map[string]entry) (entry, bool) {
	if e := properties["zookeeper.connect"]; e.text != "" || len(e.items) > 0 {
		return e, true
	}
	if e := properties["process.roles"]; e.text != "" && !strings.Contains(strings.ToLower(e.text), "controller") {
		return e, true
	}
	voters := properties["controller.quorum.voters"]
	id, _, _ := strings.Cut(voters.text, "@")
	own, known := l.values["node.id"]
	isSingleVoter := len(SplitList(voters.text, ",")) == 1 // quorumVoters covers several
	return voters, isSingleVoter && known && id != own.text
}
