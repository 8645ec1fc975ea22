// Package kubernetes tests the Helm chart: what it renders, on a control plane, and as processes.
package kubernetes

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"gopkg.in/yaml.v3"

	opservice "github.com/ethereum-optimism/optimism/op-service"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/daserver"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

const chart = "../../ops/helm"

type values = map[string]any

// tool finds what ops/scripts/tools.sh has installed, or else looks in PATH.
func tool(t *testing.T, name string) string {
	t.Helper()
	for _, at := range []string{filepath.Join(systemtest.Root(t), "build", "kubernetes", "bin", name), name} {
		if path, err := exec.LookPath(at); err == nil {
			return path
		}
	}
	t.Skipf("there is no %s: with micromamba, INSTALL_TOOLS=1 ops/scripts/tools.sh installs it", name)
	return ""
}

func jsonFile(t *testing.T, v any) string {
	data, err := json.Marshal(v)
	require.NoError(t, err)
	return write(t, t.TempDir(), "file.json", string(data))
}

// object has the members of all kinds that the tests read.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Secrets  map[string]string `yaml:"stringData"`
	Spec     struct {
		Template struct{ Spec podSpec }
		Ingress  []struct{ Ports []struct{ Port int } }
	}
}

// render returns a release's objects by kind, the last of each.
func render(t *testing.T, name string, v values, flags ...string) (map[string]object, error) {
	text, err := output(exec.Command(tool(t, "helm"), append([]string{"template", name, chart, "--kubeconfig", os.DevNull, "-f", jsonFile(t, v)}, flags...)...))
	if err != nil {
		return nil, err
	}
	all := map[string]object{}
	for documents := yaml.NewDecoder(strings.NewReader(text)); ; {
		var o object
		if err := documents.Decode(&o); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all[o.Kind] = o
	}
}

func peerOf(digit string) string { return strings.Repeat(digit, 40) + "@" + digit + ".example:26656" }
func enodeOf(digit string) string {
	return "enode://" + strings.Repeat(digit, 128) + "@" + digit + ".example:30303"
}

func cardOf(digit string) string {
	return fmt.Sprintf(`{"peer":%q,"enodes":{"11155420":%q}}`, peerOf(digit), enodeOf(digit))
}

// example is an operator that is never started. Helm would print its chain's ID with an exponent.
func example() values {
	return values{
		"image": "op-node", "secret": "keys", "host": "a.example", "client": values{"kind": "op-reth", "image": "op-reth", "modules": "eth"},
		"chains": []values{{"id": 11155420, "network": "op-sepolia", "rethChain": "optimism-sepolia", "gossip": true}},
		"card":   cardOf("a"), "operators": "{}", "cards": values{"a": cardOf("a"), "b": cardOf("b")},
	}
}

// Stage: all
func TestRethHasTheFlagsOfInit(t *testing.T) {
	for role, network := range map[string]*reth.Network{
		"follower": nil,
		"operator": {Listen: netip.MustParseAddrPort("0.0.0.0:30303"), KeyFile: "/pod/client-11155420.nodekey", Peers: []string{enodeOf("b")}},
	} {
		objects, err := render(t, "a", example(), "--set", "role="+role)
		require.NoError(t, err)
		want := reth.Node{
			Chain: "optimism-sepolia", DataDir: "/data/", Public: reth.Loopback(10000), Modules: []string{"eth"}, Auth: reth.Loopback(11000),
			JWTFile: "/pod/jwt.hex", Filter: "http://127.0.0.1:8570", Network: network,
		}
		require.ElementsMatch(t, append(want.Flags(), "node"), objects["StatefulSet"].Spec.Template.Spec.Init[1].Args, role)
	}
}

// Stage: all
func TestFollowerForwards(t *testing.T) {
	for kind, want := range map[string][]string{
		"op-reth": {"--rollup.sequencer=https://a.example", "--rollup.retain-forwarded-txs"},
		"op-geth": {"--rollup.sequencerhttp=https://a.example", "--rollup.txpool.enable-admission", "--maxpeers=50"},
	} {
		objects, err := render(t, "a", example(), "--set", "role=follower,client.kind="+kind+",chains[0].forwardTo=https://a.example,chains[0].replicas=true,chains[0].forwardCA=PEM")
		require.NoError(t, err)
		require.Subset(t, objects["StatefulSet"].Spec.Template.Spec.Init[1].Args, want)
		trust := objects["StatefulSet"].Spec.Template.Spec.Init[1].Env[1]
		require.Equal(t, "SSL_CERT_FILE", trust.Name)
		require.Equal(t, "PEM", objects["ConfigMap"].Data[filepath.Base(trust.Value)])
		require.Contains(t, objects["ConfigMap"].Data["op-node.env"], `RPC_STOP_DELAY="15s"`)
	}
}

// Stage: all
func TestChainWithItsOwnDependencySet(t *testing.T) {
	objects, err := render(t, "a", example(), "--set", "chainFiles.volume.persistentVolumeClaim.claimName=chains,chainFiles.also={depset.json,depset-903.json}")
	require.NoError(t, err)
	require.Contains(t, objects["ConfigMap"].Data["op-node.env"], `OP_SUPERNODE_DEPENDENCY_SET="/chains/depset.json"`)
	require.Contains(t, objects["ConfigMap"].Data["op-node.env"], `OP_SUPERNODE_VN_903_INTEROP_DEPENDENCY_SET="/chains/depset-903.json"`)
}

// Stage: all
func TestDAServerIsInASecret(t *testing.T) {
	const server, key = "http://user:hunter2@da:3100", "da-server-11155420"
	for value, secret := range map[string]string{server + "/": "a-da-servers", "true": "keys"} {
		objects, err := render(t, "a", example(), "--set", "chains[0].daServer="+value)
		require.NoError(t, err)
		env := map[string]string{}
		for _, e := range objects["StatefulSet"].Spec.Template.Spec.Containers[0].Env {
			env[e.Name] = e.Value
			if ref := e.From["secretKeyRef"]; ref.Name == secret && ref.Key == key {
				env[e.Name] = server
			}
		}
		for _, s := range daserver.ForNode(server) {
			require.Equal(t, s.Value, env[opservice.FlagNameToEnvVarName(s.Flag, "OP_SUPERNODE_VN_11155420")], s.Flag)
		}
		if value != "true" {
			require.Equal(t, secret, objects["Secret"].Metadata.Name)
			require.Equal(t, map[string]string{key: server}, objects["Secret"].Secrets)
			delete(objects, "Secret")
		}
		require.NotContains(t, objects, "Secret")
		require.NotContains(t, fmt.Sprint(objects), "hunter2")
	}
}

// Stage: all
func TestOnlyNamedBatchersThrottle(t *testing.T) {
	const admitted = `--set-json=networkPolicy.from.batcher=[{"podSelector":{}}]`
	objects, err := render(t, "a", example(), admitted, "--set", "batcherAllow={10.0.8.0/24,11155420=10.0.9.1}")
	require.NoError(t, err)
	require.Contains(t, objects["ConfigMap"].Data["op-node.env"], `OP_NODE_SHARED_SEQUENCER_BATCHER_ALLOW="10.0.8.0/24,11155420=10.0.9.1"`)
	for _, reachable := range []string{admitted, "--set=networkPolicy.enabled=false"} {
		_, err = render(t, "a", example(), reachable)
		require.ErrorContains(t, err, "batcherAllow is missing")
	}
}

// Stage: all
func TestFollowerKeepsProofs(t *testing.T) {
	const role = "role=follower,keepProofs=true,strictFaultProofs=true,noChallenger=true,client.modules=debug"
	objects, err := render(t, "a", example(), "--set", role)
	require.NoError(t, err)
	want := reth.Node{
		Chain: "optimism-sepolia", DataDir: "/data/", Public: netip.MustParseAddrPort("0.0.0.0:10000"), Modules: []string{"debug"}, Auth: reth.Loopback(11000),
		JWTFile: "/pod/jwt.hex", Filter: "http://127.0.0.1:8570", Proofs: true,
	}
	require.ElementsMatch(t, append(want.Flags(), "node"), objects["StatefulSet"].Spec.Template.Spec.Init[1].Args)
	require.Contains(t, fmt.Sprint(objects), "FAULT_PROOFS_NO_CHALLENGER")
	require.NotContains(t, fmt.Sprint(objects["NetworkPolicy"].Spec.Ingress), "10000")

	objects, err = render(t, "a", example(), "--set", role, "--set-json", `networkPolicy.from.client-rpc=[{"podSelector":{}}]`)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(objects["NetworkPolicy"].Spec.Ingress), "10000")

	objects, err = render(t, "a", example(), "--set", role+",client.kind=op-geth")
	require.NoError(t, err)
	require.Subset(t, objects["StatefulSet"].Spec.Template.Spec.Init[1].Args, []string{"--gcmode=archive", "--history.trienode=2592000", "--http.addr=127.0.0.1"})
}

// Stage: all
func TestWhoIsAdmitted(t *testing.T) {
	v, follower := example(), "follower:"+strings.Repeat("f", 40)
	v["signers"] = values{"consensus": values{"url": "tcp://0.0.0.0:26659"}}
	v["cards"] = values{
		"hidden": fmt.Sprintf(`{"peer":%q,"behind":{"sentries":[%[1]q,%q]}}`, peerOf("b"), peerOf("c")),
		"owner":  strings.Replace(cardOf("f"), peerOf("f"), follower, 1),
	}
	objects, err := render(t, "a", v, "--set", "networkPolicy.from.signer=null")
	require.NoError(t, err)
	require.Equal(t, []string{peerOf("b"), peerOf("c"), follower}, strings.Fields(objects["ConfigMap"].Data["peers"]))
	require.NotContains(t, fmt.Sprint(objects), enodeOf("f"), "a follower sees no mempool")
	var open []int
	for _, rule := range objects["NetworkPolicy"].Spec.Ingress {
		open = append(open, rule.Ports[0].Port)
	}
	require.ElementsMatch(t, []int{7300, 7545, 8570, 8572, 8573, 9222, 26656, 30303}, open, "neither the batcher's nor the signer's")
}

// Stage: all
func TestRefusedValues(t *testing.T) {
	for setting, want := range map[string]string{
		"--set=replicas=2":                                             "replicas",
		"--set=node.storage.dataSource.name=copy":                      "dataSource",
		"--set=node.env.OP_SUPERNODE_DATA_DIR=/tmp":                    "a second pod",
		"--set=node.env.OP_NODE_SHARED_SEQUENCER_OPERATOR_KEY_FILE=/k": "a second pod",
		"--set=node.env.OP_NODE_SHARED_SEQUENCER_ROTATION=solo":        "a second pod",
		"--set=chains[0].daServer=da:3100":                             "daServer",
		"--set=node.env.OP_SUPERNODE_VN_ALL_ALTDA_DA_SERVER=http://da": "may have credentials",
		"--set=card=":              "would stop the node",
		"--set=card=nonsense":      "no node ID",
		"--set=operators=":         "operators is missing",
		"--set=host=":              "host is missing",
		"--set=chains[0].network=": "chain 11155420 has no network",
		"--set=role=follower,chains[0].gossip=false":                                      "its owner's chain",
		"--set-literal=cards.b=" + strings.Replace(cardOf("b"), ":30303", `:1\n- --x`, 1): "expected enode",
		"--set-literal=cards.b=" + strings.Replace(cardOf("b"), ":26656", `:1\nmore`, 1):  "expected <node ID>",
	} {
		_, err := render(t, "a", example(), setting)
		require.ErrorContains(t, err, want, setting)
	}
}
