package system

import (
	"cmp"
	"crypto/ecdsa"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/geth"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/reth"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/devnet"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/systemtest"
)

// stack is an L1 and two chains with all that their owners run, each program in a process of its own.
type stack struct {
	*workplace
	genesis *genesis.Output
	keys    *genesis.Keys
	l1      *devnet.L1
	onL1    *ethclient.Client
	reth    string // empty: the clients are op-geths
	ports   map[string]int
	// rollup is the RPC of the op-node that a chain's batcher reads.
	rollup map[uint64]string
	// first has the clients with which the chains began.
	first *machine
}

// machine has a client for each chain, and may run our op-node.
type machine struct {
	*stack
	name   string
	chains []uint64 // that our op-node has
	more   string   // further flags of it
	// followed is one of the chains that it does not sequence, or 0.
	followed uint64
	// rolledBack is a chain that it has stopped and given back, or 0.
	rolledBack uint64
	// filter is the URL that an op-reth's pool asks about executing messages. Empty: our op-node, as the guide has it.
	filter string
	// clientFlags are further ones of the next client that starts.
	clientFlags string
}

// newStack starts L1. The chains have contracts of their own and no Lagoon, unless change says otherwise.
func newStack(t *testing.T, clients devnet.EngineMode, change func(*genesis.Config), programs ...string) *stack {
	s := &stack{
		workplace: newWorkplace(t, append(programs, "op-node", "op-shared-sequencer", "op-batcher", "stock-op-node", "stock-op-geth")...),
		keys:      must.Get(genesis.DevKeys()), ports: map[string]int{}, rollup: map[uint64]string{},
	}
	if clients == devnet.Reth {
		s.reth = os.Getenv("RETH")
	}
	s.first = &machine{stack: s, name: "first"}
	artifacts, err := genesis.FindArtifacts(".")
	require.NoError(t, err)
	cfg := genesis.DevConfig(artifacts, uint64(time.Now().Unix()))
	cfg.Lean, cfg.OwnContracts, cfg.Lagoon, cfg.GameClock = true, true, 1<<20, 3600
	cfg.CacheDir = filepath.Join(systemtest.Root(t), "build", "genesis")
	for i := range cfg.Chains {
		cfg.Chains[i].BlockTime = pace.Seconds(2)
	}
	change(&cfg)
	s.genesis, err = genesis.Build(s.ctx, cfg)
	require.NoError(t, err)
	if cfg.Lagoon > 0 {
		s.scheduleLagoon(nil)
	} else {
		require.NoError(t, s.genesis.Write(s.path("chains")))
	}
	s.write("jwt.hex", strings.Repeat("11", 32))
	s.write("no-peers.toml", "[Node.P2P]\nListenAddr = \"\"\n")
	require.NoError(t, crypto.SaveECDSA(s.path("relayer.key"), must.Get(s.keys.Relayer())))
	s.l1, err = devnet.StartL1(devnet.L1Config{Dir: s.path("l1"), Genesis: s.genesis.L1, BlockTime: pace.Seconds(2), Finality: 6, Log: silent})
	require.NoError(t, err)
	t.Cleanup(func() { s.l1.Close() })
	s.onL1 = s.dial(s.l1.HTTP())
	return s
}

func (s *stack) scheduleLagoon(at *uint64) {
	for id, rollup := range s.genesis.Rollup {
		rollup.LagoonTime, s.genesis.L2[id].Config.LagoonTime = at, at
	}
	require.NoError(s.t, os.RemoveAll(s.path("chains")))
	require.NoError(s.t, s.genesis.Write(s.path("chains")))
}

// port is the same for a name throughout the test.
func (s *stack) port(name ...any) int {
	key := fmt.Sprint(name...)
	if s.ports[key] == 0 {
		s.ports[key] = freePort(s.t)
	}
	return s.ports[key]
}

func (s *stack) dial(url string) *ethclient.Client {
	c, err := ethclient.DialContext(s.ctx, url)
	require.NoError(s.t, err)
	s.t.Cleanup(c.Close)
	return c
}

func (s *stack) call(url string, result any, method string, args ...any) error {
	c, err := ethclient.DialContext(s.ctx, url)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Client().CallContext(s.ctx, result, method, args...)
}

func (m *machine) client(chain uint64) string    { return fmt.Sprint(m.name, "-client-", chain) }
func (m *machine) clientURL(chain uint64) string { return localURL(m.port(m.client(chain))) }
func (m *machine) engineURL(chain uint64) string { return localURL(m.port(m.client(chain), "auth")) }
func (m *machine) nodeURL() string               { return localURL(m.port(m.name)) }
func (m *machine) chainURL(chain uint64) string  { return fmt.Sprint(m.nodeURL(), "/", chain) }
func (m *machine) sharedURL() string             { return localURL(m.port(m.name, "shared")) }

// startClients starts unpatched ones that keep proofs.
func (m *machine) startClients(chains ...uint64) {
	for _, id := range chains {
		name := m.client(id)
		m.stop(name)
		if m.reth == "" {
			m.run(fmt.Sprintf("stock-op-geth --datadir=%s --state.scheme=hash --cache=32 init chains/%s", name, genesis.L2File(id)), nil)
			m.startGeth("stock-op-geth", id)
			continue
		}
		node := reth.Node{
			Chain: "chains/" + genesis.L2File(id), DataDir: name, Public: reth.Loopback(m.port(name)), Modules: []string{"eth", "net", "web3", "txpool", "miner"},
			Auth: reth.Loopback(m.port(name, "auth")), JWTFile: "jwt.hex", Proofs: true, Filter: cmp.Or(m.filter, m.sharedURL()),
		}
		m.start(name, m.reth+" node "+strings.Join(append(node.Flags(), reth.DevFlags()...), " ")+m.clientFlags)
		m.awaitAnswer(m.clientURL(id), "eth_chainId")
	}
}

func (m *machine) startGeth(program string, chain uint64) {
	name := m.client(chain)
	m.start(name, fmt.Sprintf("%s --datadir=%s --networkid=%d --config=no-peers.toml --cache=32 --gcmode=archive --maxpeers=0 "+strings.Join(geth.Flags(), " ")+" "+
		"--verbosity=2 --datadir.minfreedisk=0 --rollup.disabletxpoolgossip --authrpc.jwtsecret=jwt.hex --authrpc.port=%d "+
		"--http --http.port=%d --http.api=eth,net,web3,txpool,miner --ws --ws.port=%[5]d --ws.api=eth,net,web3,txpool,miner", program, name, chain, m.port(name, "auth"), m.port(name))+m.clientFlags)
	m.awaitAnswer(m.clientURL(chain), "eth_chainId")
}

func (s *stack) awaitAnswer(url, method string) {
	s.t.Helper()
	s.until(method+" at "+url, func() (bool, error) { return true, s.call(url, nil, method) })
}

func (s *stack) nodeFlags(port int) string {
	return fmt.Sprintf("--l1=%s --l1.beacon=%s --l1.http-poll-interval=500ms --rpc.addr=127.0.0.1 --rpc.port=%d --rpc.enable-admin", s.l1.HTTP(), s.l1.Beacon(), port)
}

func oldNode(chain uint64) string           { return fmt.Sprint("old-", chain) }
func (s *stack) oldURL(chain uint64) string { return localURL(s.port(oldNode(chain))) }

// startOld has upstream's op-node sequence a chain. Its SafeDB has its name.
func (s *stack) startOld(chain uint64) {
	name := oldNode(chain)
	flags := s.nodeFlags(s.port(name))
	if s.genesis.Rollup[chain].LagoonTime != nil {
		flags += " --interop.dependency-set=chains/" + s.genesis.SetFile(chain)
	}
	s.start(name, fmt.Sprintf("stock-op-node %s --l2=%s --l2.jwt-secret=jwt.hex --rollup.config=chains/%s --safedb.path=%s --rollup.l1-chain-config=chains/l1-genesis.json "+
		"--l1.epoch-poll-interval=2s --sequencer.l1-confs=2 --sequencer.enabled --p2p.disable", flags, s.first.engineURL(chain), genesis.RollupFile(chain), name))
	s.first.startBatcher(chain, s.oldURL(chain))
}

// hostFlags are those that our op-node shares with op-supernode.
func (m *machine) hostFlags(name string) string {
	flags := m.nodeFlags(m.port(name)) + " --data-dir=" + name + " --disable-p2p --vn.all.rollup.l1-chain-config=chains/l1-genesis.json" +
		" --vn.all.l1.epoch-poll-interval=2s --vn.all.sequencer.l1-confs=2 --vn.all.l2.jwt-secret=jwt.hex"
	var ids []string
	for _, id := range m.chains {
		ids = append(ids, fmt.Sprint(id))
		flags += fmt.Sprintf(" --vn.%d.rollup.config=chains/%s --vn.%[1]d.l2=%[3]s", id, genesis.RollupFile(id), m.engineURL(id))
	}
	return flags + " --chains=" + strings.Join(ids, ",")
}

// vars are the guide's, for one chain at this machine.
func (m *machine) vars(chain uint64) shellVars {
	flags := fmt.Sprintf("%s --shared-sequencer.enabled --shared-sequencer.rpc.port=%d --metrics.enabled --metrics.port=%d", m.hostFlags(m.name), m.port(m.name, "shared"), m.port(m.name, "metrics"))
	if m.name != "follower" {
		flags += " --shared-sequencer.relayer-key-file=relayer.key --shared-sequencer.relay.policy=all"
	}
	for _, id := range m.chains {
		if id != m.followed {
			flags += fmt.Sprintf(" --shared-sequencer.engines.public=%d=ws://127.0.0.1:%d", id, m.port(m.client(id)))
		}
	}
	return shellVars{
		"CHAIN": fmt.Sprint(chain), "FLAGS": flags + m.more, "NODE": m.nodeURL(), "L1_RPC": m.l1.HTTP(), "FIRST": m.first.nodeURL(),
		"OLD": m.oldURL(chain), "HISTORY": m.oldURL(chain), "OLD_SAFEDB": oldNode(chain), "DEPSET": "chains/depset.json",
		"OP_SHARED_SEQUENCER_RPC": m.sharedURL(), "OP_SHARED_SEQUENCER_TIMEOUT": pace.Of(time.Minute).String(),
		"OP_SHARED_SEQUENCER_MAX_LAG": pace.Of(time.Minute).String(),
	}
}

// startNode takes a step that starts our op-node.
func (m *machine) startNode(step guideStep, vars shellVars) {
	m.t.Helper()
	m.start(m.name, m.servicesOf(step, vars)["op-node"])
	for _, id := range m.chains {
		m.awaitAnswer(m.chainURL(id), "optimism_syncStatus")
	}
}

func (s *stack) senderFlags(key *ecdsa.PrivateKey) string {
	return fmt.Sprintf("--l1-eth-rpc=%s --private-key=%x --num-confirmations=1 --txmgr.receipt-query-interval=500ms", s.l1.HTTP(), crypto.FromECDSA(key))
}

func batcherOf(chain uint64) string { return fmt.Sprint("batcher-", chain) }

func (m *machine) startBatcher(chain uint64, node string) {
	m.kill(batcherOf(chain))
	m.rollup[chain] = node
	m.awaitAnswer(node, "optimism_syncStatus")
	m.start(batcherOf(chain), fmt.Sprintf("op-batcher %s --l2-eth-rpc=%s --rollup-rpc=%s --rpc.addr=127.0.0.1 --rpc.port=0 --max-channel-duration=1 --sub-safety-margin=4 "+
		"--poll-interval=1s --compression-algo=zlib --resubmission-timeout=6s", m.senderFlags(must.Get(m.keys.Batcher(chain))), m.clientURL(chain), node))
}

// feedBatchers points those of all its chains at this machine's op-node.
func (m *machine) feedBatchers() {
	for _, id := range m.chains {
		m.startBatcher(id, m.chainURL(id))
	}
}

// healthy waits until the guide's status exits with 0.
func (m *machine) healthy() {
	m.t.Helper()
	m.until("a healthy "+m.name, func() (bool, error) {
		_, err := m.try(m.steps[stepStatus], m.vars(chainA))
		return true, err
	})
}

// reports waits until status begins with a finding, and returns its exit code's error.
func (m *machine) reports(finding string) (failed error) {
	m.t.Helper()
	m.until("status to report "+finding, func() (bool, error) {
		var out string
		out, failed = m.try(m.steps[stepStatus], m.vars(chainA))
		if top, _, _ := strings.Cut(strings.TrimPrefix(out, "degraded\n"), "\n"); !strings.Contains(top, finding) {
			return false, fmt.Errorf("it says: %s", out)
		}
		return true, nil
	})
	return failed
}

// resume takes the guide's step for a chain that our op-node has stopped before its restart.
func (m *machine) resume(chain uint64) {
	m.t.Helper()
	m.until("the chain to be resumed", func() (bool, error) {
		_, err := m.try(m.steps[stepResume], m.vars(chain).with("OP_SHARED_SEQUENCER_NODE_RPC", m.nodeURL()))
		return true, err
	})
}

// migrate moves a chain from its old op-node to ours, whose chains include it.
func (m *machine) migrate(chain uint64) {
	m.t.Helper()
	vars := m.vars(chain)
	m.follow(stepReadHistory, vars)
	// This L1 finalizes so fast that the old op-node may be past what was just read.
	require.Regexp(m.t, "a challenger can rely on this node|where this node's safe heads end", m.follow(stepCheckConfig, vars))
	m.kill(batcherOf(chain))
	m.follow(stepStopOld, vars)
	m.stop(oldNode(chain))
	m.startNode(stepStart, vars)
	if m.rolledBack == chain {
		m.resume(chain)
		m.rolledBack = 0
	}
	m.feedBatchers()
	m.healthy()
}

func (s *stack) awaitStatus(what, node string, holds func(*eth.SyncStatus) bool) {
	s.t.Helper()
	s.until(what+" at "+node, func() (bool, error) {
		var status eth.SyncStatus
		err := s.call(node, &status, "optimism_syncStatus")
		return holds(&status), err
	})
}

// finalizes waits until no node would derive a block of a chain again.
func (s *stack) finalizes(chain, timestamp uint64) {
	s.t.Helper()
	s.awaitStatus("finality", s.rollup[chain], func(st *eth.SyncStatus) bool { return st.FinalizedL2.Time > timestamp })
}

func (s *stack) superRoot(node string, timestamp uint64) (answer eth.SuperRootAtTimestampResponse, err error) {
	err = s.call(node, &answer, "superroot_atTimestamp", hexutil.Uint64(timestamp))
	return answer, err
}

// safeRoot waits for the super root of a timestamp.
func (s *stack) safeRoot(node string, timestamp uint64) (root *eth.SuperRootResponseData) {
	s.t.Helper()
	s.until(fmt.Sprintf("the super root of %d at %s", timestamp, node), func() (bool, error) {
		answer, err := s.superRoot(node, timestamp)
		root = answer.Data
		return root != nil && answer.CurrentSafeTimestamp >= timestamp, err
	})
	return root
}

// present is the timestamp of a block that no chain has yet.
func (s *stack) present() uint64 {
	return uint64(time.Now().Unix()) + s.genesis.Rollup[chainA].BlockTime
}
