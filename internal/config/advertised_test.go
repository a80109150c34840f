package config

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
)

func TestContainerHost(t *testing.T) {
	const routes = "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT\n" +
		"eth0 00000000 010011AC 0003 0 0 0 00000000 0 0 0\neth0 000011AC 00000000 0001 0 0 0 0000FFFF 0 0 0\n"
	for _, tt := range []struct{ marker, container, kubernetes, want string }{
		{".dockerenv", "", "", "[192.168.65.1 192.168.127.1 172.17.0.1]"},
		{"run/.containerenv", "", "", "[192.168.65.1 192.168.127.1 172.17.0.1]"},
		{"run/.containerenv", "", "192.0.2.1", "[]"},
		{"read-only", "podman", "", "[192.168.65.1 192.168.127.1 172.17.0.1]"},
		{"other", "", "", "[]"},
	} {
		s := Sources{root: t.TempDir(), Env: map[string]string{"KUBERNETES_SERVICE_HOST": tt.kubernetes, "container": tt.container}}
		if err := os.CopyFS(s.root, fstest.MapFS{tt.marker: {}, "proc/net/route": {Data: []byte(routes)}}); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.containerHost()); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.marker, got, tt.want)
		}
	}
}

func FuzzAdvertisedFile(f *testing.F) {
	valid := map[string]bool{"plaintext://a:1\nCONTROLLER://b:2\n": true, "": false, "OTHER://a:1": false, "PLAINTEXT://0.0.0.0:1": false, "a:1": false}
	for text := range valid {
		f.Add(text)
	}
	l := newLoader(Sources{})
	l.resolveControllers()
	f.Fuzz(func(t *testing.T, text string) {
		got, err := l.parseAdvertisedFile(text)
		if want, known := valid[text]; known && want != (err == nil) || err == nil && IsWildcard(got[0].Host) {
			t.Errorf("%q: got %v, %v", text, got, err)
		}
	})
}
