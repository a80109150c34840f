//go:build e2e && linux

package kubelet

import (
	"fmt"
	"os"
	"strings"
	"time"

	"kaasd/test/harness"
)

func (s *site) certificate() string {
	return s.Run(`kubectl -n kafka get secret kaasd-etcd-member -o 'jsonpath={.data.tls\.crt}'`)
}

func (s *site) awaitEtcd() {
	s.t.Helper()
	s.Run("kubectl -n kafka rollout status statefulset/kaasd-etcd --timeout 10m")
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
	s.deletePods(members...)
	for _, member := range members {
		s.awaitRefusal(member)
	}
}

func (s *site) awaitRefusal(member string) {
	s.t.Helper()
	s.Await("kubectl -n kafka logs " + member + ` | grep "couldn't find local name"`)
}

// expectRefusedUpgrade needs a member that is down. Only an upgrade that leaves the members alone may pass.
func (s *site) expectRefusedUpgrade() {
	before := s.ids("pods")
	upgrade := "helm upgrade" + helmArgs + "--values values.yaml"
	s.expectFailure(upgrade+" --set cluster.etcd.resources.requests.cpu=100m", "only 2 of 3 are ready")
	s.Run(upgrade + " --set dashboard.enabled=true")
	s.expectSame("pods", s.ids("pods"), before)
}

// replaceMember runs the chart's script for kaasd-etcd-1, which has lost its volume. The first attempts fail.
func (s *site) replaceMember() {
	const recipe = chartScripts + "replace-etcd-member.sh kaasd-etcd-1"

	// The wrong name would take the volume of one of the last two members.
	claims := s.ids("pvc")
	s.expectFailure(chartScripts+"replace-etcd-member.sh kaasd-etcd-2", "pods/kaasd-etcd-1")
	s.expectSame("claims", s.ids("pvc"), claims)

	for _, command := range []string{"member list", "member remove", "member add", "create configmap"} {
		const failing = "#!/bin/sh\n" + `case "$*" in *%q*) echo timed out >&2; exit 1 ;; esac; exec %s "$@"`
		bin := s.t.TempDir()
		harness.Must(s.t, os.WriteFile(bin+"/kubectl", fmt.Appendf(nil, failing, command, s.Run("command -v kubectl")), 0o700))
		output, err := s.tryWhileUnhealthy("PATH=" + bin + ":$PATH " + recipe)
		if err == nil || !strings.Contains(output, "timed out") {
			s.t.Fatalf("got error %v, want the failure of %q:\n%s", err, command, output)
		}
		s.expectFailure("kubectl -n kafka get configmap kaasd-etcd-join", "not found")
		// A new pod reads the ConfigMaps at once.
		s.Run("kubectl -n kafka delete pod kaasd-etcd-1")
		s.awaitRefusal("kaasd-etcd-1")
	}

	var before string
	for range 2 { // the second time, it gives a running member a new ID
		if output, err := s.tryWhileUnhealthy(recipe); err != nil {
			s.t.Fatalf("%v:\n%s", err, output)
		}
		s.expectFailure("kubectl -n kafka get configmap kaasd-etcd-join", "not found")
		list := s.Run("kubectl -n kafka exec kaasd-etcd-1 -- etcdctl --command-timeout 1m member list")
		if strings.Count(list, "\n") != 2 || strings.Count(list, ", started,") != 3 || list == before {
			s.t.Fatalf("got the members\n%s\nwant three that have started, one of them new", list)
		}
		before = list
	}
}

// tryWhileUnhealthy repeats a script as its header says. etcd refuses to change its members for 5 s after two have reconnected.
func (s *site) tryWhileUnhealthy(script string) (output string, err error) {
	for range 5 {
		if output, err = s.Try(pasted + script); !strings.Contains(output, "unhealthy cluster") {
			break
		}
		time.Sleep(5 * time.Second)
	}
	return output, err
}

// recoverFromBucket destroys etcd and follows the guide, whose first step it repeats.
func (s *site) recoverFromBucket() {
	before := s.shape()
	s.loseVolumes("kaasd-etcd-0", "kaasd-etcd-1", "kaasd-etcd-2")
	s.procedure("delete-etcd.sh")
	s.procedure("delete-etcd.sh")
	s.expect(s.procedure("recover.sh"), "job kaasd-recover succeeded")
	s.procedure("start.sh")
	s.awaitBrokers()
	s.expectSame("Services and brokers", s.shape(), before)
	s.Run("kubectl -n kafka get configmap kaasd-etcd-formed")
}

// renewCertificates starts where an earlier attempt has deleted only one of the Secrets.
func (s *site) renewCertificates() {
	before, certificate := s.shape(), s.certificate()
	s.expect(s.procedure("renew-etcd-certificates.sh --check"), "notAfter")
	s.Run("kubectl -n kafka delete secret kaasd-etcd-member")
	s.procedure("renew-etcd-certificates.sh")
	s.awaitBrokers()
	if s.certificate() == certificate {
		s.t.Error("the renewal has kept the certificates")
	}
	s.expectSame("Services and brokers", s.shape(), before)
}
