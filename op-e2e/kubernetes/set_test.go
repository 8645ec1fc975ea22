package kubernetes

import (
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rpc"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// world has the programs, two chains and their L1.
type world struct {
	t                       *testing.T
	bin, chains, l1, beacon string
}

// newChains is a world whose L1 does not run.
func newChains(t *testing.T) *world {
	tool(t, "helm")
	w := &world{t: t, chains: filepath.Join(t.TempDir(), "chains")}
	for _, name := range []string{"devnet", "op-geth", "op-node", "op-shared-sequencer"} {
		w.bin = filepath.Dir(systemtest.Program(t, name))
	}
	must(t, w.command("devnet", "genesis", "--out", w.chains, "--l2.block-time=2", "--lean-genesis"))
	return w
}

func newWorld(t *testing.T) *world {
	w := newChains(t)
	port := freePort(t)
	w.l1, w.beacon = "http://"+loopback(port), "http://"+loopback(port+1)
	background(t, "l1", w.command("devnet", "l1", "--genesis", filepath.Join(w.chains, "l1-genesis.json"), "--datadir", t.TempDir(),
		fmt.Sprint("--http.port=", port), fmt.Sprint("--beacon.port=", port+1)), os.Kill)
	awaitPort(t, port)
	return w
}

func (w *world) command(name string, args ...string) *exec.Cmd {
	return exec.Command(filepath.Join(w.bin, name), args...)
}

func (w *world) release(name string, more values) *release {
	t := w.t
	r := &release{t: t, name: name, dir: t.TempDir(), ports: map[string]int{}}
	for name := range strings.FieldsSeq("rpc status subblocks batcher node-rpc metrics consensus gossip client-p2p client-rpc client-auth") {
		r.ports[name] = freePort(t)
	}
	r.values = values{
		"image": filepath.Join(w.bin, "op-node"), "client": values{"image": filepath.Join(w.bin, "op-geth"), "args": []string{"--cache=32"}},
		"secret": name, "host": "127.0.0.1", "listenAddress": "127.0.0.1", "ports": r.ports, "l1BlockTime": 2, "chains": []values{{"id": 901}, {"id": 902}},
		"chainFiles": values{"volume": values{"persistentVolumeClaim": values{"claimName": "chains"}}, "also": []string{"depset.json", "l1-genesis.json"}},
	}
	maps.Copy(r.values, more)
	require.NoError(t, os.Symlink(w.chains, filepath.Join(r.dir, "chains")))
	secret := map[string]string{"l1": w.l1, "l1-beacon": w.beacon, "password": "correct horse battery", "prover.key": strings.Repeat("12", 32)}
	for _, key := range []string{"relayer.key", "p2p-901.key", "p2p-902.key"} {
		secret[key] = read(t, w.chains, key)
	}
	for key, text := range secret {
		write(t, filepath.Join(r.dir, "secrets"), key, text)
	}
	return r
}

func (r *release) url(port, path string) string { return "http://" + loopback(r.ports[port]) + path }

func (r *release) addCertificate() {
	server := httptest.NewTLSServer(nil)
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	require.NoError(r.t, err)
	for name, block := range map[string]*pem.Block{"tls.key": {Type: "PRIVATE KEY", Bytes: key}, "tls.crt": {Type: "CERTIFICATE", Bytes: server.Certificate().Raw}} {
		write(r.t, filepath.Join(r.dir, "tls"), name, string(pem.EncodeToMemory(block)))
	}
	r.values["tlsSecret"] = "tls"
}

// shows waits for lines of the metrics, or their beginnings.
func (r *release) shows(samples ...string) {
	r.t.Helper()
	for _, sample := range samples {
		series := regexp.MustCompile("(?m)^op_shared_sequencer_" + regexp.QuoteMeta(strings.Fields(sample)[0]) + " .*\n")
		await(r.t, sample, func() string { return series.FindString(get(r.url("metrics", "/metrics"))) })
	}
}

func call(t *testing.T, url, method string) func() string {
	c, err := rpc.Dial(url)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return func() string {
		var result any
		if err := c.CallContext(t.Context(), &result, method); err != nil {
			return err.Error()
		}
		return fmt.Sprint(result)
	}
}

// Two operators and a follower run on what the chart renders. With RETH, one of the operators is on that op-reth.
//
// Stage: all
func TestRenderedSet(t *testing.T) {
	w := newWorld(t)
	key, err := crypto.GenerateKey()
	require.NoError(t, err)
	signers := values{"operator": signertest.Web3Signer(t, key), "consensus": signertest.Privval(t, "charted", loopback(freePort(t)))}
	alice, bob := w.release("alice", values{"prover": true}), w.release("bob", values{"signers": signers})
	owner := w.release("owner", values{"role": "follower", "chains": []values{
		{"id": 901, "gossip": true, "replicas": true, "forwardTo": alice.url("rpc", "/eth/901")}, {"id": 902, "gossip": true},
	}})
	bob.addCertificate()
	if path := os.Getenv("RETH"); path != "" {
		bob.values["client"] = values{"kind": "op-reth", "image": path, "args": reth.DevFlags()}
	}
	all := []*release{alice, bob, owner}
	w.found(all)
	for _, r := range all {
		r.start()
	}
	for _, r := range all {
		await(t, `{"901":"ready","902":"ready"}`, r.main.Readiness.ask)
		require.Contains(t, r.main.Liveness.ask(), "200 OK")
		await(t, "0x385", call(t, r.url("rpc", "/eth/901"), "eth_chainId"))
		for _, p := range r.main.Ports {
			awaitPort(t, p.Port)
		}
	}
	stopBatchers := w.batchesFrom(owner)
	send := owner.exec("bundle", "send", "--wait", "--safe")
	send.Stdin = strings.NewReader(must(t, w.command("devnet", "bundle", "--rpc", "901="+alice.url("rpc", "/eth/901")+",902="+alice.url("rpc", "/eth/902"))))
	must(t, send)
	must(t, bob.exec("check-config", "--online"))
	await(t, "0x1", call(t, alice.url("client-rpc", ""), "net_peerCount"))
	await(t, "0x0", call(t, owner.url("client-rpc", ""), "net_peerCount"))
	alice.shows("rotation_followers 1\n", "rotation_followers_configured 1\n", "rotation_peers 1\n", "rotation_peers_configured 1\n",
		"prover_balance_ether 0\n", `relayer_balance_ether{chain_id="901"}`, `throttle_lapsed{chain_id="901"} 0`)
	owner.shows("follower 1\n", "rotation_peers 2\n", `chain_active{chain_id="902"} 1`)
	stopBatchers()
	requireQuiet(t, all)

	twin := w.release("twin", bob.values)
	require.ErrorContains(t, twin.prepare("StatefulSet"), "is not the volume of node", "with all of bob's values, secrets and signers")
	twin.job("--set=card=,operators=")
	require.ErrorContains(t, twin.prepare("StatefulSet"), "it is that of")

	bob.stop()
	await(t, "it has no quorum", alice.main.Readiness.ask)
	require.Contains(t, alice.main.Liveness.ask(), "200 OK")
	require.Contains(t, bob.job("--set=task={keys,show}"), crypto.PubkeyToAddress(key.PublicKey).Hex())
	signers["operator"] = signertest.Web3Signer(t, key) // at another URL
	bob.start()
	await(t, "200 OK", bob.main.Readiness.ask)
	await(t, "true", func() string { return fmt.Sprint(signers["operator"].(*signertest.Signer).Signed() > 0) })

	must(t, alice.exec("admin", "902", "admin_stopSequencer"))
	await(t, "503 Service", func() string { return get(alice.url("rpc", "/readyz/902")) })
	await(t, "200 OK", alice.main.Readiness.ask)
}

// found installs releases without cards, and gives them a set of the operators among them.
func (w *world) found(all []*release) {
	cards := values{}
	genesis := w.command("op-shared-sequencer", "genesis", "--set=charted", "--chains=901,902")
	genesis.Dir = w.t.TempDir()
	for _, r := range all {
		card := r.job()
		require.Equal(w.t, card, r.job(), "keys are made once")
		cards[r.name] = card
		if r.values["role"] == nil {
			genesis.Args = append(genesis.Args, write(w.t, genesis.Dir, r.name+".json", card))
		}
	}
	must(w.t, genesis)
	for _, r := range all {
		maps.Copy(r.values, values{"card": cards[r.name], "cards": cards, "operators": read(w.t, genesis.Dir, "operators.json")})
	}
}

func (w *world) batchesFrom(r *release) (stop func()) {
	dir := w.t.TempDir()
	for _, chain := range []string{"901", "902"} {
		write(w.t, dir, "op-batcher-"+chain+".env",
			fmt.Sprintf("OP_BATCHER_L1_ETH_RPC=%s\nOP_BATCHER_L2_ETH_RPC=%s\nOP_BATCHER_ROLLUP_RPC=%[2]s\n", w.l1, r.url("batcher", "/"+chain)))
	}
	return background(w.t, "batcher", w.command("devnet", "batcher", "--dir", dir), os.Kill)
}

var (
	warning = regexp.MustCompile(`lvl=(?:warn|error) msg=("[^"]*"|\S+).*`)
	// On a busy machine, the sequencer rightly warns of chains, slots, heights and L1, and blocks get too old for gossip.
	ofLoad = regexp.MustCompile(` (chain|slot|height)=|deadline|timeout|Trouble with|L1 does not|too old|validation failed`)
)

// requireQuiet fails on a warning that is no accident, because two nodes have it.
func requireQuiet(t *testing.T, all []*release) {
	first := map[string]*release{}
	for _, r := range all {
		for _, line := range warning.FindAllStringSubmatch(read(t, logOf(t, r.name+"-op-node")), -1) {
			t.Log(r.name, line[0])
			if !ofLoad.MatchString(line[0]) {
				first[line[1]] = cmp.Or(first[line[1]], r)
				require.Equal(t, first[line[1]].name, r.name, "healthy nodes warn: %s", line[0])
			}
		}
	}
}
