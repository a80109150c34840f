//go:build e2e && linux

package kubelet

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// brokers differs from the guide's three, so that a procedure fails if it sets that number.
const brokers = 4

// TestBundledEtcd takes a cluster from helm install through each procedure of the guide.
func TestBundledEtcd(t *testing.T) {
	s := enter(t)
	if s == nil {
		return
	}
	values := []string{
		s.clusterValues(), s.outsideValues(), fmt.Sprintf("cluster: {replicas: %d}", brokers),
		`config: {cluster.fast.commit.for: "records,offsets"}`,
	}
	s.writeValues(append(values, "cluster: {etcd: {storageClass: missing}}")...)
	s.expectFailure("helm install"+helmArgs+"--values values.yaml --timeout 10s", "post-install")
	s.writeValues(append(values, "cluster: {etcd: {storageClass: standard}}")...)
	s.procedure("correct-storage-class.sh")
	s.useCluster()
	load := s.startLoad()
	s.expectOnlyCertificates()
	s.awaitFastCommits()

	s.step("storage class of bound claims", func() {
		before := s.ids("pvc,pods")
		s.procedure("correct-storage-class.sh")
		s.awaitEtcd()
		s.awaitBrokers()
		s.expectSame("claims and pods", s.ids("pvc,pods"), before)
	})
	s.step("rolling restart", func() { s.restartBrokers(load) })
	s.step("killed brokers", func() { s.killBrokers(load) })
	s.step("deleted pods", func() {
		s.deletePods("kaasd-0", "kaasd-etcd-2")
		load.awaitProgress("the deletion of two pods")
		s.awaitEtcd()
		s.awaitBrokers()
	})
	s.step("lost member", func() {
		s.loseVolumes("kaasd-etcd-1")
		load.awaitProgress("the loss of a volume")
		s.expectRefusedUpgrade()
		s.replaceMember()
		load.awaitProgress("the member's replacement")
	})
	s.step("upgrade", func() {
		certificate := s.certificate()
		s.upgradeEverything()
		load.awaitProgress("the upgrade")
		s.expectSame("the certificate", s.certificate(), certificate)
		s.awaitFastCommits()
	})
	load.stop()

	s.step("recovery", func() {
		s.recoverFromBucket()
		load.expectStored("the recovery")
	})
	s.step("renewal", func() {
		s.renewCertificates()
		load.expectStored("the renewal")
	})
	s.step("new release", func() {
		s.Run("helm uninstall kaasd -n kafka")
		s.Run("kubectl -n kafka wait pod -l app.kubernetes.io/instance=kaasd --for delete --timeout 5m")
		s.Run("helm install" + helmArgs + "--values values.yaml")
		s.awaitBrokers()
		s.outside = s.findOutsideListener()
		load.expectStored("a new release")
	})
}

// useCluster waits for a new release, and gives a team its login.
func (s *site) useCluster() {
	s.awaitEtcd()
	s.awaitBrokers()
	s.outside = s.findOutsideListener()
	s.addUser()
	for i := range brokers { // the kubelet updates each pod's credentials at a time of its own
		s.Await(fmt.Sprintf(`kubectl -n kafka logs kaasd-%d | grep '"logger":"credstore".*"users":1,'`, i))
	}
	s.saveClientFile()
}

// ids lists the names and UIDs of resources, which tell whether one has been created again.
func (s *site) ids(resources string) string {
	return s.Run("kubectl -n kafka get " + resources + " --no-headers -o custom-columns=:.metadata.name,:.metadata.uid")
}

// deletePods deletes pods at once, and waits until they have gone. kubectl 1.34 can wait forever
// if a StatefulSet replaces one of several (kubernetes/kubernetes#135562).
func (s *site) deletePods(names ...string) {
	s.t.Helper()
	pods := strings.Join(names, " ")
	list := "kubectl -n kafka get pod " + pods + " --ignore-not-found --no-headers -o custom-columns=:.metadata.uid"
	old := strings.Fields(s.Run(list))
	s.Run("kubectl -n kafka delete --wait=false pod " + pods)
	s.Await("now=$(" + list + `); ! echo "$now" | grep -E '` + strings.Join(old, "|") + "'")
}

// shape describes what a procedure must keep: the Services and the number of brokers.
func (s *site) shape() string {
	return s.ids("services") + "\n" + s.Run("kubectl -n kafka get statefulset kaasd -o 'jsonpath={.status.readyReplicas} brokers'")
}

func (s *site) expectSame(subject, got, want string) {
	s.t.Helper()
	if got != want {
		s.t.Fatalf("%s: got\n%s\nwant, as before,\n%s", subject, got, want)
	}
}

// expectNoStall allows for one connection attempt that times out, after 10 s. An outdated address costs 30 s or more.
func expectNoStall(t *testing.T, longestWait time.Duration) {
	t.Helper()
	if limit := 20 * time.Second; longestWait > limit {
		t.Errorf("an acknowledgement took %v, want at most %v", longestWait, limit)
	}
}

// restartBrokers restarts each broker just after its advertised name has entered the DNS caches.
func (s *site) restartBrokers(load *load) {
	args := s.Run("kubectl -n kafka get pod kaasd-0 -o 'jsonpath={.spec.containers[0].args}'")
	_, advertised, _ := strings.Cut(args, "--advertised-listeners=CLIENT://")
	advertised, _, _ = strings.Cut(advertised, ":")
	for i := range brokers {
		load.java.lookUp(strings.ReplaceAll(advertised, "$(POD_INDEX)", fmt.Sprint(i)))
		pod := fmt.Sprint("kaasd-", i)
		s.Run("kubectl -n kafka delete pod " + pod)
		s.Await("kubectl -n kafka wait --for condition=Ready pod/" + pod)
		expectNoStall(s.t, load.awaitProgress("the restart of "+pod))
	}
}

// killBrokers sends SIGKILL to each broker's container, as the kernel does when it is out of memory.
// The pod keeps its address, so the other brokers are refused.
func (s *site) killBrokers(load *load) {
	for i := range brokers {
		pod := fmt.Sprint("kaasd-", i)
		const status = " -o 'jsonpath={.status.containerStatuses[0].containerID}'"
		container := strings.TrimPrefix(s.Run("kubectl -n kafka get pod "+pod+status), "containerd://")
		s.Run("ctr --address /run/containerd/containerd.sock --namespace k8s.io tasks kill --signal KILL " + container)
		verdicts := s.Await(fmt.Sprintf(`for i in $(seq 0 %d); do kubectl -n kafka logs kaasd-$i || true; done |
			grep -E 'evict(ed)? a broker.*"broker":%d,'`, brokers-1, i))
		if !strings.Contains(verdicts, "evicted") {
			s.t.Fatalf("no broker has evicted %s; the test needs a machine whose disk is idle:\n%s", pod, verdicts)
		}
		expectNoStall(s.t, load.awaitProgress("the kill of "+pod))
		s.Await("kubectl -n kafka get pod " + pod + status + " | grep -v " + container)
		s.Await("kubectl -n kafka wait --for condition=Ready pod/" + pod)
		load.awaitProgress("the return of " + pod)
	}
}

// awaitFastCommits waits until each broker has committed records through etcd.
func (s *site) awaitFastCommits() {
	s.t.Helper()
	for i := range brokers {
		s.Await(fmt.Sprintf(scrape+`kaasd-%d.kaasd-headless.kafka.svc:9404/metrics |
			grep '^kaasd_cluster_committed_bytes_total{path="etcd"} [1-9]'`, i))
	}
}

// upgradeEverything changes what all pods have in common, and checks that each is replaced.
func (s *site) upgradeEverything() {
	const podIDs = "kubectl -n kafka get pods -o 'jsonpath={.items[*].metadata.uid}'"
	before := strings.Fields(s.Run(podIDs))
	s.Run("helm upgrade" + helmArgs + "--values values.yaml --set podAnnotations.restarted=once")
	s.awaitEtcd()
	s.awaitBrokers()
	after := s.Run(podIDs)
	for _, id := range before {
		if strings.Contains(after, id) {
			s.t.Errorf("pod %s has survived the upgrade", id)
		}
	}
}
