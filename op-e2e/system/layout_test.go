package system

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/commands"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/cli/overview"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// site is a directory in which the commands of docs/layout.md run, as processes.
type site struct {
	t        *testing.T
	ctx      context.Context
	dir      string
	page     string
	env      []string
	log      *os.File
	ports    map[string]map[string]int // by node and listener
	signers  map[string]map[string]*signertest.Signer
	programs map[string]*exec.Cmd // in the background, by their --dir
}

// layoutShell counts the commands, gives init free ports, and leaves to the test what runs in the background.
const layoutShell = `set -e
op-shared-sequencer() {
  echo "$*" >>commands
  case $1 in
  run) echo "op-shared-sequencer $*" >>background ;;
  init) command op-shared-sequencer init --lightkdf --listen "$(<"$3.ports")" "${@:2}" ;;
  *) command op-shared-sequencer "$@" ;;
  esac
}
devnet() { echo "devnet $*" >>background; }
: >background
`

// TestRecommendedLayout follows docs/layout.md: five operators and two followers, with remote signers.
//
// Stage: all
func TestRecommendedLayout(t *testing.T) {
	s := newSite(t, 4)
	s.prepareLayout()
	s.follow("Start the nodes")
	s.healthy("op0", "op1", "op2", "op3", "follower5", "follower6")
	s.follow("Post the bonds")
	const batchers = 2
	require.Equal(t, 25, strings.Count(s.read("commands"), "\n")+batchers)
	s.guardsPorts()
	for _, node := range []string{"op0", "follower5"} {
		require.NotContains(t, s.must("op-shared-sequencer check-config --online --dir "+node), "warning")
	}
	s.await("batches over TLS", "op0", func(o *overview.Overview) bool {
		return !slices.ContainsFunc(o.Chains, func(c overview.Chain) bool { return c.CrossSafe == nil || c.CrossSafe.Number == 0 })
	})
	require.Contains(t, s.read("op0/data/node.log"), "A follower passes on its batcher's limits")

	s.servesReplica("follower5")

	s.follow("Replace an operator's keys")
	s.await("the old keys to be removed", "op3", func(o *overview.Overview) bool { return o.Agreement.Removed })
	s.leads("op4", "op3")
	s.stop("op3")

	s.stop("op1")
	require.NoError(t, os.RemoveAll(filepath.Join(s.dir, "op1")))
	s.follow("After a lost disk")
	s.await("the guard", "op1", func(o *overview.Overview) bool {
		return !o.Agreement.Syncing && slices.ContainsFunc(o.Troubles, func(t overview.Trouble) bool { return t.Kind == string(trouble.Signing) })
	})
	s.stop("op1")
	s.start("op-shared-sequencer run --dir op1")
	s.leads("op1", "op1")
	s.healthy("op0", "op1", "follower5") // so there is no evidence
	s.must(fmt.Sprintf("devnet bundle --rpc 901=http://127.0.0.1:%d,902=http://127.0.0.1:%d | op-shared-sequencer bundle send --dir op1 --wait",
		s.ports["op1"]["geth-http"], s.ports["op1"]["geth-http"]+1))
	s.must("op-shared-sequencer audit --dir op0")
	require.Greater(t, s.signers["follower5"]["p2p-901"].Signed(), 1, "one is check-config's trial")
	for _, node := range []string{"op0", "op1", "op4"} {
		found := s.must("cd " + node + ` && find . -type f -name '*key*' -exec grep -L '"signer"' {} + | sed 's,.*/,,'`)
		require.ElementsMatch(t, []string{"node_key.json", "op-geth-901.nodekey", "op-geth-902.nodekey", "encryption.key"}, strings.Fields(found), "the keys on its disk")
	}

	const without902 = "op-shared-sequencer check-config --dir op0 -- --shared-sequencer.chains 901"
	s.must("! " + without902)
	leave := strings.Fields(s.must("op-shared-sequencer operators propose --dir op0 leave 902"))[0]
	s.must("for n in 1 2; do until op-shared-sequencer operators approve --dir op$n " + leave + "; do sleep 1; done; done")
	s.await("the chain to leave", "op0", func(o *overview.Overview) bool { return o.Chains[1].Outside })
	s.healthy("op0")
	s.must("until " + without902 + "; do sleep 1; done") // the ledger may be a moment behind
}

// guardsPorts calls a follower as a stranger, and as its owner.
func (s *site) guardsPorts() {
	t, roots := s.t, x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(s.read("follower6/tls.crt"))))
	stranger := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	for call, want := range map[string]int{
		"batcher /901 optimism_syncStatus": 200, "batcher /901 admin_stopSequencer": 403, "batcher /901 opp2p_self": 403, "batcher /901 miner_setGasPrice": 403,
		"batcher /901 eth_sendRawTransaction": 403, "batcher / superroot_atTimestamp": 403, "node-rpc / superroot_atTimestamp": 200,
		"node-rpc /901 admin_stopSequencer": 401, "node-rpc /901 opp2p_blockPeer": 401, "node-rpc /admin admin_setFailsafeEnabled": 401,
		"node-rpc /sequencer/901 miner_setMaxDASize": 401, "rpc / sharedseq_status": 200, "metrics /metrics none": 200,
	} {
		f := strings.Fields(call)
		answer, err := stranger.Post(fmt.Sprintf("https://localhost:%d%s", s.ports["follower6"][f[0]], f[1]), "application/json",
			strings.NewReader(fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q}`, f[2])))
		require.NoError(t, err, call)
		answer.Body.Close()
		require.Equal(t, want, answer.StatusCode, call)
	}
	require.Contains(t, s.must("! op-shared-sequencer admin --dir follower6 --jwt-secret op0/admin.jwt 901 admin_stopSequencer 2>&1"), "refused")
	require.Contains(t, s.must("op-shared-sequencer admin --dir follower6 901 admin_stopSequencer"), "0x")
	require.Contains(t, s.must("op-shared-sequencer failsafe on --dir follower6"), "is on")
	s.stop("follower6") // the other one is enough
}

// newSite has the files of two chains, and their L1.
func newSite(t *testing.T, blockTime uint64) *site {
	var bin string
	for _, name := range []string{"devnet", "op-geth", "op-node", "stock-op-geth", "stock-op-node", "op-shared-sequencer"} {
		bin = filepath.Dir(systemtest.Program(t, name))
	}
	page, err := os.ReadFile(filepath.Join(systemtest.Root(t), "docs", "layout.md"))
	require.NoError(t, err)
	// In the checkout, where the programs find the contracts, and the nodes' logs outlive a failure.
	dir, err := os.MkdirTemp(systemtest.Dir(t), "layout") //nolint:usetesting // see above
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), pace.Of(systemtest.Patience*3/2))
	t.Cleanup(cancel)
	s := &site{
		t: t, ctx: ctx, dir: dir, page: string(page), env: append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "GETH_CACHE=32", "OP_NODE_SHARED_SEQUENCER_CONSENSUS_TIMEOUT_PROPOSE="+pace.Of(2*time.Second).String()),
		ports: map[string]map[string]int{}, signers: map[string]map[string]*signertest.Signer{}, programs: map[string]*exec.Cmd{},
	}
	s.log, err = os.Create(systemtest.LogFile(t))
	require.NoError(t, err)
	t.Cleanup(func() {
		if s.log.Close(); !t.Failed() {
			os.RemoveAll(dir)
		}
	})
	s.must(fmt.Sprintf("devnet genesis --out chains --l2.block-time %d", pace.Seconds(blockTime)))
	chains, err := genesis.Load(filepath.Join(dir, "chains"))
	require.NoError(t, err)
	l1, err := devnet.StartL1(devnet.L1Config{Dir: t.TempDir(), Genesis: chains.L1, Host: "127.0.0.1", BlockTime: pace.Seconds(4), Finality: 1, Log: silent})
	require.NoError(t, err)
	t.Cleanup(func() { l1.Close() })
	s.env = append(s.env, "OP_SHARED_SEQUENCER_L1="+l1.HTTP(), "OP_SHARED_SEQUENCER_L1_BEACON="+l1.Beacon(), "OP_SUPERNODE_VN_ALL_L1_BEACON_SLOT_DURATION_OVERRIDE=2")
	t.Cleanup(func() { s.stop(slices.Collect(maps.Keys(s.programs))...) })
	return s
}

func (s *site) prepareLayout() {
	t := s.t
	s.must("rm chains/*.key && mkdir signers")
	dev, err := genesis.DevKeys()
	require.NoError(t, err)
	key := func(k *ecdsa.PrivateKey, err error) *ecdsa.PrivateKey {
		require.NoError(t, err)
		return k
	}
	require.NoError(t, crypto.SaveECDSA(filepath.Join(s.dir, "holder.key"), key(dev.User(1))))
	for i, node := range []string{"op0", "op1", "op2", "op3", "op4", "follower5", "follower6"} {
		if strings.HasPrefix(node, "op") {
			s.givePorts(node)
			s.signers[node] = map[string]*signertest.Signer{
				"operator": signertest.Web3Signer(t, key(crypto.GenerateKey())), "relayer": signertest.OpSigner(t, key(dev.User(2+i))),
				"consensus": signertest.Privval(t, "ours", fmt.Sprint("127.0.0.1:", s.twoPorts())),
			}
		} else {
			s.givePorts(node, "batcher")
			s.signers[node] = map[string]*signertest.Signer{
				"p2p-901": signertest.OpSigner(t, key(dev.SequencerP2P(901))), "p2p-902": signertest.OpSigner(t, key(dev.SequencerP2P(902))),
			}
		}
		require.NoError(t, os.Symlink(signertest.File(t, s.signers[node]), filepath.Join(s.dir, "signers", node+".json")))
	}
	s.env = append(s.env, "GATEWAY="+localURL(s.ports["op0"]["rpc"])+"/eth")
}

// givePorts writes the file from which layoutShell takes a node's --listen.
func (s *site) givePorts(node string, more ...string) {
	var listen []string
	s.ports[node] = map[string]int{}
	for _, name := range append(more, "node-rpc", "rpc", "metrics", "consensus", "gossip", "geth-http", "geth-auth", "geth-p2p") {
		s.ports[node][name] = s.twoPorts()
		listen = append(listen, fmt.Sprintf("%s=127.0.0.1:%d", name, s.ports[node][name]))
	}
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, node+".ports"), []byte(strings.Join(listen, ",")), 0o600))
}

// twoPorts returns the first of two in a row, one for each chain.
func (s *site) twoPorts() int {
	first, err := freeport.ReserveTwo()
	require.NoError(s.t, err)
	return first
}

func (s *site) read(name string) string {
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	require.NoError(s.t, err)
	return string(data)
}

func (s *site) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Env, cmd.Stderr, cmd.WaitDelay = s.dir, s.env, s.log, time.Second
	return cmd
}

func (s *site) must(script string) string {
	s.t.Helper()
	out, err := s.shell(s.ctx, script).Output()
	s.log.Write(out)
	require.NoError(s.t, err, "in %s:\n%s\n%s", s.dir, script, out)
	return string(out)
}

// follow runs the commands under a heading.
func (s *site) follow(heading string) {
	s.t.Helper()
	s.t.Log(time.Now().Format(time.TimeOnly), heading)
	block := regexp.MustCompile("(?s)\n## " + heading + "\n.*?```sh\n(.*?)```").FindStringSubmatch(s.page)
	require.NotNil(s.t, block, heading)
	require.NotContains(s.t, block[1], "0x", "nothing is copied by hand")
	s.must(layoutShell + block[1] + "wait")
	for command := range strings.Lines(s.read("background")) {
		s.start(command)
	}
}

func (s *site) start(command string) { s.startAs(strings.Fields(command)[3], command) }

func (s *site) startAs(name, command string) {
	cmd := s.shell(context.WithoutCancel(s.ctx), "exec "+command)
	cmd.Stdout = s.log
	require.NoError(s.t, cmd.Start())
	s.programs[name] = cmd
}

func (s *site) stop(nodes ...string) {
	for _, node := range nodes {
		s.programs[node].Process.Signal(syscall.SIGTERM)
	}
	for _, node := range nodes {
		s.programs[node].Wait()
		delete(s.programs, node)
	}
}

// await asks for a node's status until it meets a condition.
func (s *site) await(what, node string, holds func(*overview.Overview) bool) {
	s.t.Helper()
	for last := ""; ; time.Sleep(time.Second) {
		require.NoError(s.t, s.ctx.Err(), "waiting for %s at %s in %s: %s", what, node, s.dir, last)
		var out bytes.Buffer
		commands.Run(s.t.Context(), []string{"", "status", "--json", "--max-lag", pace.Of(20 * time.Second).String(), "--dir", filepath.Join(s.dir, node)}, commands.Env{Out: &out, Err: &out, Getenv: os.Getenv, Now: time.Now})
		if o := new(overview.Overview); json.Unmarshal(out.Bytes(), o) == nil && holds(o) {
			return
		}
		last = out.String()
	}
}

// healthy overlooks missed turns, which any busy machine causes.
func (s *site) healthy(nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		s.await("health", node, func(o *overview.Overview) bool {
			return !slices.ContainsFunc(o.Problems, func(p overview.Problem) bool { return !strings.Contains(p.Text, "shortened") })
		})
	}
}

// leads waits until a node has led once more, under a name.
func (s *site) leads(node, name string) {
	s.t.Helper()
	before := uint64(math.MaxUint64)
	s.await("a turn", node, func(o *overview.Overview) bool {
		return slices.ContainsFunc(o.Agreement.Operators, func(op overview.Operator) bool {
			if !op.Self || op.Name != name || o.Agreement.Syncing {
				return false
			}
			before = min(before, op.Led)
			return op.Led > before
		})
	})
}
