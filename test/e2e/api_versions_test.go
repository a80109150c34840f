//go:build e2e

package e2e

import (
	"archive/zip"
	"encoding/json"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kaasd/test/harness"
)

// omittedKeys are the APIs of a Kafka broker that kaasd does not advertise.
var omittedKeys = []int16{
	64, 80, 81, 94, // membership of a KRaft cluster
	71, 72, // telemetry, which Kafka advertises only with a plugin
	83, 84, 85, 86, 87, // between brokers and the share coordinator
}

func TestEveryClientAPIHasKafkasNewestVersion(t *testing.T) {
	t.Parallel()
	b := runGroupBroker(t)
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), b.client)
	b.must(err)
	got := map[int16]int{}
	for _, k := range resp.ApiKeys {
		got[k.ApiKey] = int(k.MaxVersion)
	}
	want, err := newestClientVersions()
	b.must(err)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("newest version by key (-Kafka +kaasd):\n%s", diff)
	}
}

// newestClientVersions reads the newest stable version of each API from the message
// schemas in Kafka's client library.
func newestClientVersions() (map[int16]int, error) {
	jar, err := zip.OpenReader(harness.Cache("kafka-"+harness.KafkaVersion, "kafka-clients-"+harness.KafkaVersion+".jar"))
	if err != nil {
		return nil, err
	}
	defer jar.Close()
	newest, comment := map[int16]int{}, regexp.MustCompile(`(?m)^\s*//.*`)
	for _, file := range jar.File {
		if !strings.HasSuffix(file.Name, "Request.json") {
			continue
		}
		text, err := fs.ReadFile(jar, file.Name)
		if err != nil {
			return nil, err
		}
		var api struct {
			APIKey                int16
			Listeners             []string
			ValidVersions         string // "1" or "0-3"
			LatestVersionUnstable bool
		}
		if err := json.Unmarshal(comment.ReplaceAll(text, nil), &api); err != nil {
			return nil, err
		}
		if !slices.Contains(api.Listeners, "broker") || slices.Contains(omittedKeys, api.APIKey) {
			continue
		}
		if newest[api.APIKey], err = strconv.Atoi(api.ValidVersions[strings.Index(api.ValidVersions, "-")+1:]); err != nil {
			return nil, err
		}
		if api.LatestVersionUnstable {
			newest[api.APIKey]--
		}
	}
	return newest, nil
}
