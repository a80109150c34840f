//go:build e2e && linux

package kubelet

import (
	"fmt"
	"strings"
	"testing"
)

// TestSingleNode backs a release up, restores it after its namespace is lost, and turns it into a cluster.
func TestSingleNode(t *testing.T) {
	s := enter(t)
	if s == nil {
		return
	}
	s.writeValues("persistence: {storageClass: missing}")
	s.Run("helm install" + helmArgs + "--values values.yaml")
	s.Await("kubectl -n kafka get pod/kaasd-0 pvc/data-kaasd-0")
	s.writeValues("persistence: {storageClass: fast}")
	s.procedure("correct-storage-class.sh")
	s.awaitBrokers()
	s.addUser()
	s.saveClientFile()
	s.Run(asShop("topic create orders") + "; echo first | " + asShop("topic produce orders"))

	s.step("backup and restore", func() {
		s.backUp()
		s.Run("helm uninstall kaasd -n kafka; kubectl delete namespace kafka")
		s.createNamespace()
		s.restore()
		s.expectOrders("first")
	})
	s.Run("echo second | " + asShop("topic produce orders"))

	s.step("import", func() {
		s.importIntoCluster()
		s.Await("echo third | " + asShop("topic produce orders"))
		s.expectOrders("first", "second", "third")
	})
}

func (s *site) expectOrders(want ...string) {
	s.t.Helper()
	if got := s.Await(asShop("topic consume orders") + " 2>/dev/null"); got != strings.Join(want, "\n") {
		s.t.Fatalf("got the records %q, want %q", got, want)
	}
}

// repeatValues fills in the lines that both files mark.
func (s *site) repeatValues(file string) {
	s.edit(file, "tolerations: []", "tolerations: [{key: kafka, operator: Exists}]")
	s.edit(file, "imagePullSecrets: []", "imagePullSecrets: [{name: registry}]")
}

func (s *site) backUp() {
	s.write("restic.env", fmt.Sprintf("RESTIC_REPOSITORY=s3:%s/backups\nRESTIC_PASSWORD=test\nAWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n",
		s.bucket, s.store.AccessKey, s.store.SecretKey))
	s.Run("env $(cat restic.env) restic --no-cache init")

	// The recipe tells a reader who has skipped its warning.
	recipe := s.block(backupGuide, "schedule.sh")
	s.expectFailure("export START_SECONDS=15\n"+recipe, "untolerated taint", "has not started")
	s.Run("kubectl -n kafka delete jobs --all; kubectl -n kafka delete secret restic")

	s.repeatValues("deploy/helm/backup/backup.yaml")
	s.expect(s.follow(backupGuide, "schedule.sh"), "succeeded")
	metrics := s.Run(scrape + "kaasd-headless.kafka.svc:9404/metrics")
	s.expect(metrics, `kaasd_backup_last_success_timestamp_seconds{kind="uploaded"} 1`)

	// A job waits for a running one, whose copy it would otherwise delete.
	s.Run(`volume=$(kubectl -n kafka get pvc data-kaasd-0 -o 'jsonpath={.spec.volumeName}')
		exec 9<"$(kubectl get pv "$volume" -o 'jsonpath={.spec.local.path}')/data.lock"
		flock 9
		kubectl -n kafka create job second --from cronjob/kaasd-backup
		kubectl -n kafka wait job/second --for 'jsonpath={.status.ready}=1' --timeout 3m
		sleep 5
		test -z "$(kubectl -n kafka logs job/second 2>&1)"
		flock --unlock 9
		deploy/helm/backup/wait.sh kafka job/second`)
	s.follow(backupGuide, "save-logins.sh")
}

func (s *site) restore() {
	const file = "deploy/helm/backup/restore.yaml"
	s.repeatValues(file)
	s.edit(file, "storageClassName: null", "storageClassName: fast")

	s.Run("sed s/RESTIC_PASSWORD=/RESTIC_PASSWORD=wrong/ restic.env | kubectl -n kafka create secret generic restic --from-env-file /dev/stdin")
	recipe := s.block(backupGuide, "backup/restore.sh")
	s.expectFailure(recipe, "wrong password", "job kaasd-restore failed")
	s.Run(`kubectl -n kafka delete job/kaasd-restore pvc/data-kaasd-0 secret/restic
		kubectl -n kafka create secret generic restic --from-env-file restic.env`)

	s.expect(s.Run(recipe), "job kaasd-restore succeeded")
	s.Run("helm install" + helmArgs + "--values values.yaml")
	s.awaitBrokers()
	s.addUser()
	s.expect(s.Run("kubectl -n kafka get pvc data-kaasd-0 -o 'jsonpath={.spec.volumeName}'"), "fast-")
}

// importIntoCluster also shows that the bundled etcd works with the Secrets that the guide names for Argo CD.
func (s *site) importIntoCluster() {
	s.Run(`new() { name=$1; shift; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -out $name.crt -keyout $name.key "$@"; }
		signed="-CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE"
		new ca
		new member $signed -addext extendedKeyUsage=serverAuth,clientAuth -addext 'subjectAltName=DNS:*.kaasd-etcd.kafka.svc'
		new client $signed -addext extendedKeyUsage=clientAuth
		kubectl -n kafka create secret generic etcd-ca --from-file ca.crt
		for name in member client; do kubectl -n kafka create secret tls etcd-$name --cert $name.crt --key $name.key; done`)
	s.writeValues(s.clusterValues(), s.block(chartGuide, "memberSecret:"), "config: {quota.scope: cluster}")
	const service = "kubectl -n kafka get service kaasd -o 'jsonpath={.metadata.uid}'"
	before := s.Run(service)

	// The first attempt fails, and the script is repeated.
	const recipe = chartScripts + "import.sh"
	s.Run("kubectl -n kafka get secret s3 -o yaml >s3.yaml; kubectl -n kafka patch secret s3 -p '{\"data\": {\"credentials\": \"\"}}'")
	s.expectFailure(recipe, "job kaasd-import failed")
	s.Run("kubectl replace --force -f s3.yaml")
	s.expect(s.Run(pasted+recipe), "job kaasd-import succeeded")
	s.procedure("start.sh")
	s.awaitBrokers()
	s.expect(s.Run(service), before)
	s.expectFailure("kubectl -n kafka get secret kaasd-etcd-member", "not found")
}
