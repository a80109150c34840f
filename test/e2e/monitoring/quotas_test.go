//go:build e2e

package monitoring

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/test/harness"
)

// madeUpMonth returns the stored peaks of a broker that has run for 31 days. Each day has ten busy minutes.
func madeUpMonth(clusterID string) []byte {
	const KiB, MiB = 1 << 10, 1 << 20
	r := rand.New(rand.NewPCG(1, 2))
	start := time.Now().Add(-31 * 24 * time.Hour)
	table, ticks := peaks.NewTable(16*MiB, start), int64(0)
	for day := range 31 {
		load := 0.75 + 0.2*r.Float64()
		if day%7 >= 5 {
			load /= 3
		}
		for second := range 600 {
			ticks += int64(time.Second)
			table.SetTime(start.Add(time.Duration(day)*24*time.Hour+time.Duration(second)*time.Second), ticks)
			send := func(user string, k model.Kind, bytes float64) {
				table.Add(peaks.Client{User: user, ClientID: user, Application: user}, k, peaks.Sample{Bytes: int64(bytes)})
			}
			if second%60 == 0 {
				send("billing", model.Produce, math.Ceil(30*load)*MiB)
			}
			send("checkout", model.Produce, 900*KiB*load)
			send("search", model.Fetch, float64(2+day/8)*MiB*load)
			send(hostileUser, model.Produce, 10*KiB)
			if day == 20 && second < 60 {
				table.Add(peaks.Client{User: "checkout"}, model.Produce, peaks.Sample{Muted: time.Second, Throttled: true})
			}
			table.EndSecond()
		}
	}
	return table.Snapshot(peaks.Selection{All: true}).Sort().Encode(clusterID)
}

const hostileUser = `<img src=x onerror=alert(1)> it's $(id)`

const quotaUsers = `{"version": 1, "users": [
	{"username": "billing", "authType": "plain", "plainPassword": "test-secret", "quotas": {"producerByteRate": 1048576, "mode": "observe"}},
	{"username": "checkout", "authType": "plain", "plainPassword": "test-secret", "quotas": {"producerByteRate": 1024000}},
	{"username": "search", "authType": "plain", "plainPassword": "test-secret", "quotas": {"consumerByteRate": 8388608}},
	{"username": "offline", "authType": "plain", "plainPassword": "test-secret"},
	{"username": "` + hostileUser + `", "authType": "plain", "plainPassword": "test-secret"}]}`

func TestUIOfQuotas(t *testing.T) {
	t.Parallel()
	const clusterID = "5L6g3nShT-eMCtK--X86sw"
	b := harness.RunWithUsers(t, 0, []string{harness.Operator, "api"}, "--cluster-id", clusterID,
		"--credentials-file", writeFile(t, t.TempDir(), "credentials.json", quotaUsers))
	b.Kill()
	must(t, os.WriteFile(filepath.Join(b.DataDir, "usage-peaks"), madeUpMonth(clusterID), 0o600))
	must(t, b.Start())
	s := &site{b, openBrowser(t, b, "quotas.mjs", "http://"+b.HTTP+"/ui/"), t}
	must(t, os.Symlink(b.OperatorFlags(t)[3], filepath.Join(s.dir, "admin.properties")))
	s.check(t, "month", "tryWithTheKeyboard", "badInput", "namesStayText", "overrideThatEnds", "lastThrottleAfterRestart")
}
