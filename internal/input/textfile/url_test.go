package textfile

import (
	"strings"
	"testing"
)

func TestRejectURL(t *testing.T) {
	for _, path := range []string{
		"s3://bucket/x", "S3://bucket", "s3:/bucket", "s3a://b", "file:///mnt/x", "https://u:secret@host/x", "git+ssh://host",
		"s3:bucket/x", "s3:127.0.0.1:9000/b", "rest:https://u:secret@host", "nas:/backups", "root@nas:backups", "root@10.0.0.1:",
	} {
		if err := RejectURL(path); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got the error %v, want one without the password", path, err)
		}
	}
	for _, path := range []string{
		"", "-", "copy", "s3", "./s3://bucket", "/mnt/s3://x", ":memory:", "backup-10:30", "2026-01-02T10:30:00Z/data",
		"kaasd@2026-01-02T10:30", "backup:monday", "backups/nas:/x",
	} {
		if err := RejectURL(path); err != nil {
			t.Errorf("%s: got the error %v, want none", path, err)
		}
	}
}
