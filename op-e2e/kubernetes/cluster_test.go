package kubernetes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// cluster is a real control plane on the loopback. Its nodes and volumes are only objects, so no container runs.
type cluster struct {
	t           *testing.T
	dir, config string
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	etcd, api, token := freePort(t), freePort(t), rand.Text()
	store, peer := "http://"+loopback(etcd), "http://"+loopback(etcd+1)
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	keyFile := write(t, c.dir, "accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	c.config = write(t, c.dir, "kubeconfig", fmt.Sprintf(`
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: test}}]
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: apiserver.crt}}]
users: [{name: test, user: {token: "%s"}}]`, loopback(api), token))
	run := func(name string, args ...string) { background(t, name, c.command(name, args...), os.Kill) }
	run("etcd", "--data-dir", t.TempDir(), "--listen-client-urls", store, "--advertise-client-urls", store,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster=default="+peer)
	awaitPort(t, etcd)
	run("kube-apiserver", "--etcd-servers", store, "--cert-dir", c.dir, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", fmt.Sprint("--secure-port=", api),
		"--endpoint-reconciler-type=none", "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition", "--token-auth-file", write(t, c.dir, "tokens", token+",test,test,system:masters"),
		"--service-account-issuer=test", "--service-account-key-file", keyFile, "--service-account-signing-key-file", keyFile)
	awaitPort(t, api)
	c.await("readyz check passed", "get --raw /readyz?verbose")
	run("kube-controller-manager", "--kubeconfig", c.config, "--secure-port=0", "--leader-elect=false", "--controllers=statefulset,job,disruption,persistentvolume-binder,garbagecollector")
	run("kube-scheduler", "--kubeconfig", c.config, "--secure-port=0", "--leader-elect=false")
	c.kubectl("label namespace default pod-security.kubernetes.io/enforce=restricted")
	c.kubectl("create -f " + write(t, c.dir, "inventory.yaml", inventory()))
	c.kubectl("wait crd --all --for=condition=established --timeout=5m")
	return c
}

// inventory has machines, disks, and the Prometheus Operator's kinds without their schemas.
func inventory() string {
	var all []string
	for i := range 6 {
		all = append(all, fmt.Sprintf(`apiVersion: v1
kind: Node
metadata: {name: machine-%d}
status: {allocatable: {cpu: 64, memory: 256Gi, pods: 100}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk-%[1]d}
spec: {capacity: {storage: 1Ti}, accessModes: [ReadWriteOncePod], csi: {driver: disks.example, volumeHandle: disk-%[1]d}}`, i))
	}
	for _, kind := range []string{"ServiceMonitor", "PrometheusRule"} {
		all = append(all, fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %ss.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {plural: %[1]ss, kind: %s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`, strings.ToLower(kind), kind))
	}
	return strings.Join(all, "\n---\n")
}

// command has nothing of the caller's environment, which may name another cluster.
func (c *cluster) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(tool(c.t, name), args...)
	cmd.Env = []string{"HOME=" + c.dir, "KUBECONFIG=" + c.config}
	return cmd
}

func (c *cluster) kubectl(line string) string {
	c.t.Helper()
	return must(c.t, c.command("kubectl", strings.Fields(line)...))
}

func (c *cluster) await(text, line string) {
	c.t.Helper()
	await(c.t, text, func() string { return fmt.Sprint(output(c.command("kubectl", strings.Fields(line)...))) })
}

func (c *cluster) install(name, settings string) {
	c.t.Helper()
	must(c.t, c.command("helm", "upgrade", "--install", name, chart, "-f", jsonFile(c.t, example()), "--set", settings))
}

// runs does for a pod what its kubelet would.
func (c *cluster) runs(pod string) {
	c.t.Helper()
	c.await("machine-", "get pod -o wide "+pod)
	c.kubectl("patch pod " + pod + ` --subresource=status -p {"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`)
}

// eviction is the request of kubectl drain.
func (c *cluster) eviction(pod string) string {
	body := jsonFile(c.t, values{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": values{"name": pod}})
	return "create --raw /api/v1/namespaces/default/pods/" + pod + "/eviction -f " + body
}

// Stage: all
func TestOnControlPlane(t *testing.T) {
	const (
		job       = " -l op-shared-sequencer/job=alice"
		condition = " -o jsonpath={..conditions[*].message}"
		monitored = "monitoring.enabled=true,monitoring.alerts=true,monitoring.dashboard=true,tlsSecret=tls,monitoring.tlsConfig.serverName=a.example"
	)
	c := startCluster(t)
	c.install("alice", "card=,operators=")
	c.await("machine-", "get pod -o wide"+job)
	c.kubectl("patch " + c.kubectl("get pod -o name"+job) + ` --subresource=status -p {"status":{"phase":"Succeeded"}}`)
	c.install("alice", monitored)
	c.runs("alice-0")
	require.Contains(t, c.kubectl("get prometheusrule alice-alerts -o yaml"), "alert: QuorumLost")
	c.await("healthy=1", "get pdb alice -o jsonpath=healthy={.status.currentHealthy}")
	c.await("disruption budget", c.eviction("alice-0"))

	c.install("alice", monitored+",peers={"+peerOf("c")+"}")
	require.Equal(t, "1", c.kubectl("get statefulset alice -o jsonpath={.metadata.generation}"), "a new peer needs no restart")

	// No kubelet confirms that the pod has ended, as when its machine is cut off.
	c.install("alice", "task={snapshot,fetch}")
	c.await("ReadWriteOncePod", "get pod"+job+condition)
	c.kubectl("scale statefulset alice --replicas=2")
	c.await("ReadWriteOncePod", "get pod alice-1"+condition)
	require.Equal(t, 1, strings.Count(c.kubectl("get pod -o wide --field-selector=status.phase!=Succeeded"), "machine-"))

	must(t, c.command("helm", "upgrade", "alice", chart, "--reuse-values", "--set-json", "task=[]", "--force-conflicts")) // with kubectl scale
	require.Equal(t, "1", c.kubectl("get statefulset alice -o jsonpath={.spec.replicas}"))

	must(t, c.command("helm", "uninstall", "alice"))
	require.Contains(t, c.kubectl("get pvc alice-node"), "Bound", "keys and votes stay")

	c.install("one", "role=follower,disruptionBudget.group=owner")
	c.install("two", "role=follower,disruptionBudget.group=owner,disruptionBudget.create=false,client.kind=op-geth,chains[0].network=,chainFiles.volume.configMap.name=chains")
	c.runs("one-0")
	c.runs("two-0")
	c.await("Success", c.eviction("one-0"))
	c.await("disruption budget", c.eviction("two-0"))
}
