//go:build !nocluster

package clustercmd

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kaasd/internal/broker"
	"kaasd/internal/broker/brokertest"
	"kaasd/internal/cli/app"
	"kaasd/internal/config"
	"kaasd/internal/metadata"
	"kaasd/internal/storage/vfs"
)

func TestImportChecksTheQuotasOfTheFiles(t *testing.T) {
	const users = `{"users":[{"username":"alice","authType":"plain","plainPassword":"p","quotas":{"producerByteRate":1024,"burst":"5s"}}]}`
	const missing = "" // as on a machine that has the node's data, but not the brokers' files
	dir := t.TempDir()
	brokertest.Start(t, func(c *broker.Config) { c.DataDir = dir }).Stop()
	image, err := metadata.PeekImage(t.Context(), vfs.OS(), dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		flag, content, scope string
		dryRun               bool
		want                 string
	}{
		{"credentials-file", `{"users":[]}`, "", false, `^<nil>$`},
		{"credentials-file", users, "", false, `^quota.scope must be set.* user alice has 1.0 KiB/s.* three allow 3.0 KiB/s`},
		{"credentials-file", users, "broker", false, `^<nil>$`},
		{"credentials-file", users, "cluster", false, `^warning: .* number of brokers: user alice \(5s\)\n<nil>$`},
		{"quota-policy-file", "{version: 1, pools: [{name: etl, users: [e], fetch: 1MiB}]}", "", false, ` pool etl has 1.0 MiB/s`},
		{"quota-policy-file", "{version: 1, broker: {produce: 1MiB}}", "", false, `^<nil>$`},
		{"tenants-file", "{version: 2, tenants: [{name: shop, namespace: true, produce: 1MiB}]}", "", true, ` tenant shop has 1.0 MiB/s`},
		{"credentials-file", strings.Replace(users, `"producerByteRate":1024,"burst":"5s"`, `"requestPercentage":5`, 1), "", true,
			`^warning: .* enforces the request and mutation quotas of \["alice"\].*\n<nil>$`},
		{"credentials-file", "{", "cluster", false, `(?s)^warning: the brokers will not start .*\n<nil>$`},
		{"quota-policy-file", missing, "cluster", false, `^warning: the brokers will not start .*\n<nil>$`},
		{"quota-policy-file", missing, "cluster", true, `^[^\n]*/file[^\n]*$`},
	} {
		path := filepath.Join(t.TempDir(), "file")
		if tt.content != missing {
			if err := os.WriteFile(path, []byte(tt.content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		flags := map[string]string{
			"cluster-etcd-endpoints": "https://localhost:1", "cluster-s3-endpoint": "https://localhost:1", "cluster-s3-bucket": "records",
			"cluster-s3-auth": "role", "authorizer-class-name": "acl", "super-users": "User:admin", tt.flag: path,
		}
		if tt.scope != "" {
			flags["quota-scope"] = tt.scope
		}
		cfg, err := config.Load(config.Sources{Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		var notes strings.Builder
		err = checkQuotas(app.New(app.Options{Stderr: &notes}), cfg, image, tt.dryRun)
		if got := notes.String() + fmt.Sprint(err); !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
