package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/minitrue/minitrue/chunk/longtest"
	"github.com/minitrue/minitrue/chunk/programtest"
	"github.com/minitrue/minitrue/cmd/internal/proc"
)

// startKubernetes starts the API server of Kubernetes, and returns a file for KUBECONFIG. No pod
// runs.
func startKubernetes(t *testing.T) string {
	t.Helper()
	dir, etcd, port := t.TempDir(), fmt.Sprint("http://127.0.0.1:", ports.Next(t)), strconv.Itoa(ports.Next(t))
	proc.Start(t, programtest.Conda(t)+"/etcd", "--data-dir", dir+"/etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd,
		"--listen-peer-urls", fmt.Sprint("http://127.0.0.1:", ports.Next(t))).UntilOK(t, etcd+"/health")
	key := dir + "/apiserver.key" // the server makes it
	proc.Start(t, programtest.Conda(t)+"/kube-apiserver", "--etcd-servers", etcd, "--cert-dir", dir, "--bind-address=127.0.0.1", "--secure-port", port,
		"--advertise-address=192.0.2.1", "--token-auth-file", configFile(t, "token,admin,1,system:masters"),
		"--service-account-issuer=test", "--service-account-key-file", key, "--service-account-signing-key-file", key)
	return configFile(t, `{current-context: c, contexts: [{name: c, context: {cluster: c, user: c}}], users: [{name: c, user: {token: token}}],
  clusters: [{name: c, cluster: {server: "https://127.0.0.1:`+port+`", insecure-skip-tls-verify: true}}]}`)
}

// Kubernetes accepts the chart, also under its strictest rules for pods. An upgrade keeps the
// secrets, and lets nodes leave before their pods go.
func TestChart(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	env := append(os.Environ(), "KUBECONFIG="+startKubernetes(t), "HOME="+t.TempDir(), "PATH="+programtest.Conda(t)+":"+os.Getenv("PATH"))
	try := func(script string) (string, error) {
		c := exec.Command("bash", "-euo", "pipefail", "-c", script)
		c.Env, c.Dir = env, "../../docker/helm"
		out, err := c.CombinedOutput()
		return string(out), check(err == nil, "%s: %s", script, out)
	}
	do := func(script string) string {
		t.Helper()
		out, err := try(script)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	do("helm lint --strict . --set serviceMonitor.enabled=true")
	proc.Until(t, "Kubernetes is ready", func() error {
		_, err := try("kubectl get --raw /readyz && kubectl label namespace default pod-security.kubernetes.io/warn=restricted")
		return err
	})
	do("helm template hall . --set previousReplicas=5,storage.class=fast | kubectl create --dry-run=server --validate=strict --warnings-as-errors -f -")

	const secrets = "kubectl get secret minitrue -o jsonpath={.data}"
	do("helm install minitrue .")
	before := do(secrets)
	if do("helm upgrade minitrue . --set replicas=5"); do(secrets) != before {
		t.Error("an upgrade changes the secrets")
	}
	_, err := try("helm upgrade minitrue . --set replicas=3 --timeout 1s") // the job cannot run here
	leave, pods := do("kubectl get job minitrue-leave -o jsonpath={..args[*]}"), do("kubectl get statefulset minitrue -o jsonpath={.spec.replicas}")
	if err == nil || !strings.HasSuffix(leave, ":8080 minitrue-3 minitrue-4") || pods != "5" {
		t.Errorf("there are %s pods while the job has %q: %v", pods, leave, err)
	}

	args := strings.ReplaceAll(do("kubectl get statefulset minitrue -o jsonpath={..args[*]}"), "$(POD)", "minitrue-4")
	f, err := settled(append(strings.Fields(args), "--config=")...)
	if err != nil || f.Port != 8080 || f.TCPPort != 9000 || len(f.Seeds) != 3 {
		t.Errorf("the node does not understand %s: %v", args, err)
	}
}
