//go:build e2e && linux

package kubelet

import (
	"strings"
	"testing"
)

// TestBundledEtcd takes a cluster from helm install through each procedure of the guide.
func TestBundledEtcd(t *testing.T) {
	s := enter(t)
	if s == nil {
		return
	}
	s.write("values.yaml", commonValues+"  cluster.fast.commit.rate: 1MiB\n"+s.clusterValues())
	s.Run("helm install" + helmArgs + "--values values.yaml --wait --timeout 10m")
	s.addUser()
	s.saveClientFile()
	s.Await(asShop("topic create orders --partitions 6"))
	s.expectOnlyCertificates()
	certificate := s.certificate()

	load := s.startLoad()
	s.awaitFastCommits()
	s.Run("kubectl -n kafka delete pod kaasd-0 kaasd-etcd-2")
	load.awaitProgress("the deletion of two pods")
	s.awaitEtcd()
	s.awaitBrokers()

	s.loseVolumes("kaasd-etcd-1")
	load.awaitProgress("the loss of a volume")
	s.follow(chartGuide, "etcdctl member add")
	load.awaitProgress("the member's replacement")

	s.upgradeEverything()
	load.awaitProgress("the upgrade")
	if s.certificate() != certificate {
		t.Error("the upgrade has replaced the certificates")
	}
	s.awaitFastCommits()
	load.stop()

	s.loseVolumes("kaasd-etcd-0", "kaasd-etcd-1", "kaasd-etcd-2")
	s.follow(chartGuide, "--set cluster.replicas=0\n   kubectl")
	s.follow(chartGuide, "delete pvc -l")
	s.expect(s.follow(chartGuide, "cluster.job.command=recover"), "job kaasd-recover succeeded")
	s.follow(chartGuide, "sh\n   helm upgrade"+helmArgs+"--reuse-values --set cluster.replicas=3")
	s.awaitBrokers()
	load.expectStored("the recovery")
	s.Run("kubectl -n kafka get configmap kaasd-etcd-formed")

	s.expect(s.follow(chartGuide, "-enddate"), "notAfter")
	s.follow(chartGuide, "delete secret kaasd-etcd-member")
	s.awaitBrokers()
	if s.certificate() == certificate {
		t.Error("the renewal has kept the certificates")
	}
	load.expectStored("the renewal")

	s.Run("helm uninstall kaasd -n kafka")
	s.Run("kubectl -n kafka wait pod -l app.kubernetes.io/instance=kaasd --for delete --timeout 5m")
	s.Run("helm install" + helmArgs + "--values values.yaml")
	s.awaitBrokers()
	load.expectStored("a new release")
}

func (s *site) certificate() string {
	return s.Run(`kubectl -n kafka get secret kaasd-etcd-member -o 'jsonpath={.data.tls\.crt}'`)
}

func (s *site) awaitEtcd() {
	s.t.Helper()
	s.Run("kubectl -n kafka rollout status statefulset/kaasd-etcd --timeout 10m")
}

// awaitFastCommits waits until each broker has committed records through etcd.
func (s *site) awaitFastCommits() {
	s.t.Helper()
	for _, pod := range []string{"kaasd-0", "kaasd-1", "kaasd-2"} {
		s.Await("curl -s http://" + pod + `.kaasd-headless.kafka.svc:9404/metrics | grep '^kaasd_cluster_committed_bytes_total{path="etcd"} [1-9]'`)
	}
}

// expectOnlyCertificates checks that both ports of etcd serve the brokers' certificate, and no client without one.
func (s *site) expectOnlyCertificates() {
	s.Run(`for file in ca.crt tls.crt tls.key; do
		kubectl -n kafka get secret kaasd-etcd-client -o json | jq -r ".data[\"$file\"]" | base64 -d >$file
	done`)
	for _, port := range []string{"2379", "2380"} {
		get := "curl -sS --http1.1 --cacert ca.crt https://kaasd-etcd-0.kaasd-etcd.kafka.svc:" + port + "/version"
		s.expect(s.Run(get+" --cert tls.crt --key tls.key"), "etcdserver")
		s.expectFailure(get)
	}
}

// loseVolumes gives members empty volumes, and waits until each has refused to start on its own.
func (s *site) loseVolumes(members ...string) {
	s.t.Helper()
	s.Run("kubectl -n kafka delete --wait=false pvc data-" + strings.Join(members, " data-"))
	s.Run("kubectl -n kafka delete pod " + strings.Join(members, " "))
	for _, member := range members {
		s.Await("kubectl -n kafka logs " + member + ` | grep "couldn't find local name"`)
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
