package s3

import (
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

const validProfile = "[default]\naws_access_key_id = first\naws_secret_access_key = hunter#2/+=\n"

func TestParseCredentials(t *testing.T) {
	want := credentials.Value{AccessKeyID: "first", SecretAccessKey: "hunter#2/+="}
	for name, text := range map[string]string{
		"plain":          validProfile,
		"Windows":        "\ufeff" + strings.ReplaceAll(validProfile, "\n", "\r\n"),
		"UTF-16":         "\xff\xfe" + strings.Join(strings.Split(validProfile, ""), "\x00") + "\x00",
		"other profiles": "[a]\nrole_arn = x\n" + validProfile + "region = r\n[b]\naws_access_key_id = b",
		"decorated":      "; keys\n[ default ] # ours\n\tAWS_ACCESS_KEY_ID: first ; old\naws_secret_access_key=\"hunter#2/+=\" # new",
	} {
		if got, err := parseCredentials([]byte(text)); err != nil || got != want {
			t.Errorf("%s: got %+v and error %v, want %+v", name, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": "expected a [default] profile",
		strings.Replace(validProfile, "default", "prod", 1): "expected a [default] profile",
		validProfile + "hunter2":                            "line 4",
		validProfile + "aws_secret_access_key = hunter3":    "already set",
		validProfile + "role_arn = x":                       "not supported",
	} {
		_, err := parseCredentials([]byte(text))
		checkError(t, err, want)
	}
}

func FuzzParseCredentials(f *testing.F) {
	f.Add([]byte(validProfile))
	f.Fuzz(func(t *testing.T, data []byte) {
		// With an empty key the signer would send anonymous requests.
		if v, err := parseCredentials(data); err == nil && (v.AccessKeyID == "" || v.SecretAccessKey == "") {
			t.Errorf("accepted %+v", v)
		}
	})
}

// checkReload makes the next request reload the credentials, and checks its signature.
func checkReload(t *testing.T, b *Bucket, wantKey, wantToken string, wantValid float64) {
	t.Helper()
	b.credentials.interval = 0
	header := b.sign(request{method: http.MethodGet}).Header
	if !strings.Contains(header.Get("Authorization"), "Credential="+wantKey+"/") || header.Get("X-Amz-Security-Token") != wantToken {
		t.Errorf("got %v, want key %q and token %q", header, wantKey, wantToken)
	}
	if got := testutil.ToFloat64(b.metrics.credentialsValid); got != wantValid {
		t.Errorf("reload gauge: got %v, want %v", got, wantValid)
	}
}

func TestCredentialsFileIsReloaded(t *testing.T) {
	o := serve(t, respond(200, emptyListing))
	b := connect(t, o)
	writeFile(t, o.CredentialsFile, "[default]\n")
	checkReload(t, b, "first", "", 0)
	writeFile(t, o.CredentialsFile, strings.Replace(validProfile, "first", "second", 1)+"aws_session_token = t")
	checkReload(t, b, "second", "t", 1)
}

// connectWithRole returns a bucket whose only credential service is a mock.
func connectWithRole(t *testing.T, service http.HandlerFunc) *Bucket {
	t.Helper()
	o := serve(t, respond(200, emptyListing))
	o.Role, o.roleEndpoint = true, serve(t, service).Endpoint
	// No inherited variable may point the test at a real credential service.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", o.roleEndpoint)
	return connect(t, o)
}

func TestRoleCredentialsAreRenewed(t *testing.T) {
	expired := func(key string) http.HandlerFunc {
		return respond(200, `{"AccessKeyId": "`+key+`", "SecretAccessKey": "hunter2", "Token": "t", "Expiration": "2000-01-01T00:00:00Z"}`)
	}
	b := connectWithRole(t, inOrder(expired("a"), inOrder(respond(500, ""), expired("b"))))
	checkReload(t, b, "a", "t", 0)
	checkReload(t, b, "b", "t", 1)
}

func TestSlowRenewalDelaysOnlyRequestsWithExpiredKeys(t *testing.T) {
	const renewalTime = 5 * time.Second
	c := connectWithRole(t, respond(200, `{"AccessKeyId": "a", "SecretAccessKey": "s", "Expiration": "2100-01-01T00:00:00Z"}`)).credentials
	synctest.Test(t, func(t *testing.T) {
		var renewals atomic.Int32
		c.loaded = time.Time{}
		c.load = func() (credentials.Value, error) {
			key := string('a' + renewals.Add(1))
			time.Sleep(renewalTime)
			return credentials.Value{AccessKeyID: key, Expiration: time.Now().Add(time.Hour)}, nil
		}
		want := func(key string, wait time.Duration) {
			t.Helper()
			start := time.Now()
			if got := c.get().AccessKeyID; got != key || time.Since(start) != wait {
				t.Errorf("got key %q after %v, want %q after %v", got, time.Since(start), key, wait)
			}
		}
		want("a", 0)
		want("a", 0) // starts no second renewal
		time.Sleep(renewalTime + time.Second)
		want("b", 0)
		time.Sleep(time.Hour)
		want("c", renewalTime)
	})
}
