//go:build e2e && linux

package kubelet

import (
	"fmt"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/harness/kubelet"
	"kaasd/test/soak"
)

// TestReleasedChart starts with the chart and the brokers of 0.7.0, and follows today's guide.
func TestReleasedChart(t *testing.T) {
	soak.Only(t)
	image := kubelet.KaasdImage(harness.Release(t, harness.ChartCommit))
	chart := harness.ReleasedChart(t)
	s := enter(t)
	if s == nil {
		return
	}
	s.Publish(registry+"/kaasd:0.7.0", image)
	values := []string{s.clusterValues(), s.outsideValues(), fmt.Sprintf("cluster: {replicas: %d}", brokers)}
	s.writeValues(append(values, "image: {tag: 0.7.0}", "cluster: {fixedAddresses: null}",
		"config: {cluster.fast.commit.rate: null, cluster.fast.commit.for: null}")...)
	s.Run("helm install kaasd " + chart + " -n kafka --values values.yaml")
	s.useCluster()

	s.step("recovery", func() {
		s.Run(asShop("topic create old") + "; echo kept | " + asShop("topic produce old"))
		s.recoverFromBucket()
		s.expect(s.Await(asShop("topic consume old")+" 2>/dev/null"), "kept")
	})
	load := s.startLoad()
	s.step("switch to fixed addresses", func() {
		s.awaitEtcd()
		members := s.ids("pods -l app.kubernetes.io/name=kaasd-etcd")
		s.writeValues(values...)
		s.Run("helm upgrade" + helmArgs + "--values values.yaml")
		s.awaitBrokers()
		expectNoStall(s.t, load.awaitProgress("the switch"))
		s.expectSame("the members' pods", s.ids("pods -l app.kubernetes.io/name=kaasd-etcd"), members)
		s.expect(s.Run("kubectl -n kafka exec kaasd-0 -- kaasd cluster status"), "kaasd-3.kafka.svc:9092")
	})
	load.stop()
	load.expectStored("these steps")

	s.step("old recipe", func() {
		s.loseVolumes("kaasd-etcd-0", "kaasd-etcd-1", "kaasd-etcd-2")
		s.expect(s.Run(fmt.Sprintf(oldRecovery, brokers)), "job kaasd-recover succeeded")
		s.awaitBrokers()
		s.outside = s.findOutsideListener()
		load.expectStored("the recovery of 0.7.0's guide")
	})
}

// oldRecovery is the recovery of 0.7.0's guide, which operators have copied. It takes the number of brokers.
const oldRecovery = `helm upgrade` + helmArgs + `--reuse-values --set cluster.replicas=0
kubectl -n kafka wait pod -l app.kubernetes.io/name=kaasd,app.kubernetes.io/instance=kaasd --for delete --timeout 5m
kubectl -n kafka delete statefulset kaasd-etcd --cascade=foreground
kubectl -n kafka delete pvc -l app.kubernetes.io/name=kaasd-etcd,app.kubernetes.io/instance=kaasd
kubectl -n kafka delete configmap kaasd-etcd-formed kaasd-etcd-join --ignore-not-found
helm upgrade` + helmArgs + `--reuse-values --set cluster.job.command=recover
deploy/helm/backup/wait.sh kafka job/kaasd-recover
helm upgrade` + helmArgs + `--reuse-values --set cluster.replicas=%d,cluster.job.command=`
