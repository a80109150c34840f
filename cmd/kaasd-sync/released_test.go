package main

import (
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"kaasd/test/harness"
	"kaasd/test/released"
	"kaasd/test/soak"
)

// runMain makes the test binary act as kaasd-sync.
const runMain = "TEST_RUN_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(runMain) != "" {
		flag.CommandLine = flag.NewFlagSet("kaasd-sync", flag.ExitOnError)
		main()
		return
	}
	os.Exit(m.Run())
}

func TestReleasedInterfaces(t *testing.T) {
	soak.NeverRaced(t)
	released.Check(t, "kaasd-sync", "0.2.0", probe)
}

func probe(t *testing.T, in *released.Interface) {
	binary, err := os.Executable()
	harness.Must(t, err)
	if in.Release != released.Current {
		binary = in.Release.Binary(t, "kaasd-sync")
	}
	api := httptest.NewServer(http.HandlerFunc(serveNoUsers))
	t.Cleanup(api.Close)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := "clusters: [{name: a, cluster: {server: %q}}]\ncontexts: [{name: a, context: {cluster: a}}]\ncurrent-context: a\n"
	harness.Must(t, os.WriteFile(kubeconfig, fmt.Appendf(nil, text, api.URL), 0o600))
	command := func(args ...string) *exec.Cmd {
		cmd := harness.Command(binary, append([]string{"--kubeconfig", kubeconfig, "--namespace", "n"}, args...)...)
		cmd.Env = append(cmd.Env, runMain+"=1")
		return cmd
	}

	for _, arg := range []string{"--help", "--version", "--unknown", "unexpected", "--selector=((", "--kubeconfig=missing"} {
		cmd := command(arg)
		output, _ := cmd.CombinedOutput() // the exit code is the result
		in.Add("exit %s: %d", arg, cmd.ProcessState.ExitCode())
		for _, match := range regexp.MustCompile(`(?m)^  -(\S+)`).FindAllSubmatch(output, -1) {
			in.Add("flag --%s", match[1])
		}
	}

	address := harness.FreeAddress()
	cmd := command("--http-listen", address)
	p, err := harness.Start(cmd)
	harness.Must(t, err)
	t.Cleanup(p.Kill)
	harness.Must(t, p.WaitUntil(func() bool {
		resp, err := http.Get("http://" + address + "/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	}))
	in.AddRoute(address, "GET", "/livez")
	in.AddRoute(address, "GET", "/readyz")
	in.Repeat(func() { in.AddMetrics(in.AddRoute(address, "GET", "/metrics")) })
	harness.Must(t, p.Stop())
	in.AddLog(p.Output())
}

// serveNoUsers is an API server with empty lists, which accepts every write.
func serveNoUsers(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	list := map[string]string{
		"/apis/kaasd.io/v1alpha1/namespaces/n/kafkausers": `"apiVersion":"kaasd.io/v1alpha1","kind":"KafkaUserList"`,
		"/api/v1/namespaces/n/secrets":                    `"apiVersion":"v1","kind":"SecretList"`,
	}[r.URL.Path]
	switch query := r.URL.Query(); {
	case list == "":
		w.WriteHeader(http.StatusNotFound)
	case r.Method != http.MethodGet:
	case !query.Has("watch"):
		fmt.Fprintf(w, `{%s,"metadata":{"resourceVersion":"1"}}`, list)
	case query.Has("sendInitialEvents"): // the client then lists instead
		w.WriteHeader(http.StatusBadRequest)
	default:
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
}
