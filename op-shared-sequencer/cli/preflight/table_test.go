package preflight

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-node/rollup"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/remotekey/signertest"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/registry"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/findings"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// setup is an operator without a mistake, which a row changes.
type setup struct {
	*operator
	t    *testing.T
	opts Options
}

// with adds flags. One that begins with a dot is the shared sequencer's.
func (s *setup) with(flags ...string) *setup {
	for _, flag := range flags {
		if strings.HasPrefix(flag, ".") {
			flag = "--shared-sequencer" + flag
		}
		s.args = append(s.args, flag)
	}
	return s
}

func (s *setup) without(part string) *setup {
	s.args = slices.DeleteFunc(s.args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=") // a path has the test's name
		return strings.Contains(name+"=", part)
	})
	return s
}

func (s *setup) online(flags ...string) *setup {
	s.opts.Online = true
	return s.with(flags...)
}

func (s *setup) file(content string) string {
	return s.write(s.t, fmt.Sprint("file-", len(s.args), "-", len(content)), content)
}

func (s *setup) anyKey() string { return s.file(strings.Repeat("22", 32)) }

func (s *setup) serve(handler http.Handler) string {
	server := httptest.NewServer(handler)
	s.t.Cleanup(server.Close)
	return server.URL
}

func (s *setup) answering(body string) string {
	return s.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) }))
}

// client gives chain 10 an op-geth of ours.
func (s *setup) client(answers enginetest.Answers) *setup {
	return s.online("--vn.10.l2=" + ourOpGeth(s.t, answers))
}

// unpatched gives chain 10 an op-reth.
func (s *setup) unpatched(answers enginetest.Answers) *setup {
	auth, public := enginetest.OpReth()
	auth["eth_chainId"], public["eth_chainId"] = `"0xa"`, `"0xa"`
	maps.Copy(public, answers)
	return s.online("--vn.10.l2="+s.serve(auth), ".engines.public=10="+s.serve(public))
}

func (s *setup) agreeOn(change func(*operators.Genesis)) *setup {
	g, err := operators.LoadGenesis(s.genesis)
	require.NoError(s.t, err)
	g.Params = protocol.Default()
	change(g)
	require.NoError(s.t, g.Write(s.genesis))
	return s
}

func (s *setup) synchronous(chains string) {
	s.agreeOn(func(g *operators.Genesis) { g.Params.SyncChains = chains }).with(".relayer-key-file=" + s.anyKey())
}

// withBob adds an operator, and returns its node's ID.
func (s *setup) withBob() string {
	keys, err := cometbft.InitKeys(s.t.TempDir())
	require.NoError(s.t, err)
	s.agreeOn(func(g *operators.Genesis) {
		g.Operators = append(g.Operators, operators.Operator{Name: "bob", Address: common.Address{1}, ConsensusKey: keys.ConsensusKey, Power: 1})
	})
	return keys.NodeID
}

// running has this operator's op-node answer.
func (s *setup) running(answers enginetest.Answers) {
	answers["sharedseq_status"] = `{"agreement": {}}`
	_, port, err := net.SplitHostPort(strings.TrimPrefix(s.serve(answers), "http://"))
	require.NoError(s.t, err)
	s.online(".rpc.port=" + port)
}

func (s *setup) follower() {
	s.without("operator-key-file").with(".follower", ".gossip-key-file=10="+s.anyKey())
}

// forwardingTo gives the op-geth of chain 10 the settings of a node that forwards.
func (s *setup) forwardingTo(url string) {
	s.write(s.t, "op-geth-10.env", "GETH_ROLLUP_SEQUENCERHTTP="+url+"\n")
	s.online().opts.ClientsDir = s.dir
}

func (s *setup) consensusDir() string {
	return config.ConsensusDir(filepath.Join(s.data, "shared-sequencer"))
}

const (
	refusal     = `{"code":-32005,"message":"busy"}`
	bobsProgram = `{"version":"0x4","parameters":{},"operators":[{"name":"bob","address":"0x0200000000000000000000000000000000000000","program":"v9","newest":%q,"differences":[%s]}]}`
)

// table has every check of check-config, by the beginning of its line, with a set-up that makes it fail. An error has no prefix.
var table = map[string]func(*setup){
	// Flags, files and ports.
	"environment variable OP_SUPERNODE_SIDEWAYS: not one": func(s *setup) { s.t.Setenv("OP_SUPERNODE_SIDEWAYS", "1") },
	"argument .* ends in a carriage return":               func(s *setup) { s.with("--log.level=info\r") },
	"flag provided but not defined":                       func(s *setup) { s.with(".sideways") },
	".*seal-lead":                                         func(s *setup) { s.with(".seal-lead=0s") },
	"warning: --shared-sequencer.enabled is not set":      func(s *setup) { s.with(".enabled=false") },
	"--vn.10.l2.jwt-secret: .* no such file":              func(s *setup) { s.with("--vn.10.l2.jwt-secret=" + s.dir + "/missing") },
	"--data-dir: .* is not a directory":                   func(s *setup) { s.with("--data-dir=" + s.file("")) },
	"--data-dir: .* cannot be written to": func(s *setup) {
		dir := filepath.Join(s.dir, "closed")
		require.NoError(s.t, os.Mkdir(dir, 0o500))
		s.with("--data-dir=" + dir)
	},
	"warning: .*others can read": func(s *setup) { require.NoError(s.t, os.Chmod(s.password, 0o644)) },
	"--shared-sequencer.status.port: port 1 is --shared-sequencer.rpc.port's too": func(s *setup) {
		s.with(".rpc.port=1", ".rpc.addr=192.0.2.1", ".status.addr=127.0.0.1", ".status.port=1").opts.Ports = true
	},
	"--shared-sequencer.rpc.port: cannot listen": func(s *setup) {
		s.running(enginetest.Answers{})
		s.opts = Options{Ports: true}
	},
	"warning: whoever reaches port": func(s *setup) { s.with("--rpc.enable-admin", "--shared-sequencer.enabled=false", "--rpc.addr=0.0.0.0") },

	// The set and its keys.
	"--shared-sequencer.chains: chain 130 of the set is not in it": func(s *setup) { s.with(".chains=10") },
	"warning: --shared-sequencer.chains: chain 130 is not in": func(s *setup) {
		s.agreeOn(func(g *operators.Genesis) { g.Chains = g.Chains[:1] })
	},
	"warning: .*0 peers, 1 other operators": func(s *setup) { s.withBob() },
	".*is this node itself": func(s *setup) {
		keys, err := cometbft.ReadKeys(s.consensusDir())
		require.NoError(s.t, err)
		s.with(".consensus.peers=" + keys.NodeID + "@127.0.0.1:1")
	},
	"warning: .*this node follows and never leads": func(s *setup) { s.without("operator-key-file") },
	".*no consensus key in":                        func(s *setup) { require.NoError(s.t, os.RemoveAll(s.consensusDir())) },
	".*: expected --shared-sequencer.operator-password-file": func(s *setup) {
		s.without("operator-password-file")
	},
	".*operator one votes with": func(s *setup) {
		s.agreeOn(func(g *operators.Genesis) { g.Operators[0].ConsensusKey = operators.ConsensusKey{7} })
	},
	".*is operator one's, whose address is": func(s *setup) { s.with(".operator-key-file=" + s.anyKey()) },
	"warning: .*is not an operator in":      func(s *setup) { s.set(s.t, common.Address{1}, operators.ConsensusKey{7}, 10, 130) },
	"--rpc.enable-admin is not set":         func(s *setup) { s.follower() },
	"warning: chain 10: its p2p is off":     func(s *setup) { s.follower() },
	"the relayer key: ": func(s *setup) {
		s.online(".relayer-key-file=" + s.remoteKey())
	},
	"chain 10: its gossiped blocks are signed by": func(s *setup) {
		l1 := s.serve(enginetest.Answers{"eth_chainId": `"0x1"`, "eth_getStorageAt": `"` + common.Hash{31: 1}.Hex() + `"`})
		s.without("--disable-p2p").online("--l1="+l1, "--vn.all.p2p.no-discovery", "--vn.all.p2p.bootnodes=", ".gossip-key-file=10="+s.anyKey())
	},

	// The other operators.
	"warning: .*has no effect, as the set has agreed": func(s *setup) { s.agreeOn(func(*operators.Genesis) {}).with(".subblocks-per-slot=4") },
	"warning: the set has agreed on sync-chains=480":  func(s *setup) { s.synchronous("480") },
	"warning: lagoon-bundle is .* here, and the set has agreed on": func(s *setup) {
		s.agreeOn(func(g *operators.Genesis) { g.Params.LagoonBundle = common.Hash{1} })
	},
	"warning: operator bob has rollup-config.10=0x02": func(s *setup) {
		s.running(enginetest.Answers{"sharedseq_protocol": fmt.Sprintf(bobsProgram, "0x4", `{"setting":"rollup-config.10","value":"0x02"}`)})
	},
	"warning: operator bob runs v9": func(s *setup) {
		s.running(enginetest.Answers{"sharedseq_protocol": fmt.Sprintf(bobsProgram, "0x9", "")})
	},
	"warning: the settings are not compared .*: .*busy":   func(s *setup) { s.running(enginetest.Answers{"sharedseq_protocol": refusal}) },
	"warning: the settings .* is of an earlier release":   func(s *setup) { s.running(enginetest.Answers{}) },
	"warning: the settings are not compared with peer ":   func(s *setup) { s.online(".consensus.peers=" + s.withBob() + "@127.0.0.1:1") },
	"not checked: the other operators' settings, which s": func(s *setup) { s.online(".consensus.peers=" + cometbft.SentryPrefix + s.withBob() + "@127.0.0.1:1") },

	// L1.
	"--l1: L1 does not answer":                   func(s *setup) { s.online() },
	"--l1: it is chain 5, and chain 10's L1":     func(s *setup) { s.online("--l1=" + s.serve(enginetest.Answers{"eth_chainId": `"0x5"`})) },
	"not checked: L1 does not tell its upgrades": func(s *setup) { s.online("--l1=" + s.serve(enginetest.Answers{"eth_chainId": `"0x1"`})) },
	"not checked: --l1.beacon: whether it is":    func(s *setup) { s.online() },
	"--l1.beacon: URL 2: it does not answer":     func(s *setup) { s.online("--l1.beacon=" + s.answering("{}") + "," + s.answering("")) },
	"--l1.beacon: it serves another":             func(s *setup) { s.online("--l1.beacon=" + s.answering(`{"data":{"DEPOSIT_CHAIN_ID":"5"}}`)) },

	// The clients.
	"engine of chain 10 at":                                     func(s *setup) { s.online() },
	"chain 10: its client is .*: upgrade that op-geth":          func(s *setup) { s.client(opGethOf("v0.1.3", 3)) },
	"warning: chain 10: its client is op-geth v0.1.9, and":      func(s *setup) { s.client(opGethOf("v0.1.9", protocol.Highest())) },
	"warning: chain 10: its client does not tell which":         func(s *setup) { s.client(enginetest.Answers{"engine_sessionProtocol": refusal}) },
	"not checked: chain 10: .* does not tell its release":       func(s *setup) { s.client(enginetest.Answers{"engine_sessionProtocol": `"0x63"`}) },
	"chain 10: op-node cannot read its transaction pool":        func(s *setup) { s.unpatched(enginetest.Answers{"txpool_content": refusal}) },
	"not checked: chain 10: whether its client takes condition": func(s *setup) { s.unpatched(enginetest.Answers{"eth_sendRawTransactionConditional": refusal}) },
	"not checked: chain 10: whether its client follows a rule":  func(s *setup) { s.unpatched(enginetest.Answers{"eth_call": refusal}) },
	"warning: chain 10: the relayer .* has no ether":            func(s *setup) { s.unpatched(nil).with(".relayer-key-file=" + s.anyKey()) },
	"not checked: chain 10: whether the relayer":                func(s *setup) { s.client(nil).with(".relayer-key-file=" + s.anyKey()) },
	"chain 10: it has a custom gas token":                       func(s *setup) { s.unpatched(enginetest.Answers{"eth_call": `"0x01"`}).synchronous("10,130") },
	"warning: chain 10 has opted in .* lacks the router":        func(s *setup) { s.unpatched(enginetest.Answers{"eth_call": `"0x00"`}).synchronous("10,130") },
	"warning: chain 10: .* whether it has the router":           func(s *setup) { s.unpatched(enginetest.Answers{"eth_call": refusal}).synchronous("10,130") },
	"not checked: chain 10: whether its fee vaults":             func(s *setup) { s.unpatched(enginetest.Answers{"eth_call": refusal}) },
	"chain 10: its fee vaults .* pay an old fee share": func(s *setup) {
		everyContract := enginetest.Answers{"eth_chainId": `"0x1"`, "eth_call": `"` + common.Hash{}.Hex() + `"`}
		s.unpatched(enginetest.Answers{"eth_call": everyContract["eth_call"]}).with("--l1=" + s.serve(everyContract))
	},
	"chain 10: op-node cannot read its messages .* run op-node read-messages": func(s *setup) { s.afterLagoon("[]") },
	"warning: chain 10: op-node cannot read its messages .*busy":              func(s *setup) { s.afterLagoon(refusal) },
	"warning: chain 10: op-node has the messages of 43200 blocks to read": func(s *setup) {
		s.afterLagoon(fmt.Sprintf(`[{"blockHash":%q,"transactionHash":%[1]q,"cumulativeGasUsed":"0x0","gasUsed":"0x0","logs":[],"logsBloom":"0x%0512d"}]`, common.Hash{1}, 0))
	},

	// The gateway.
	"warning: chain 10: its client takes fees above 1 ether": func(s *setup) { s.gatewayBefore(2) },
	"not checked: whether the client of chain 10 takes higher fees": func(s *setup) {
		s.client(nil).with(".gateway=10=" + s.serve(enginetest.Answers{"eth_sendRawTransaction": refusal}))
	},

	// Forwarding.
	"warning: chain 10: where its client forwards transactions is unknown": func(s *setup) {
		require.NoError(s.t, os.Mkdir(filepath.Join(s.dir, "op-geth-10.env"), 0o700))
		s.online().opts.ClientsDir = s.dir
	},
	"chain 10: its client cannot forward transactions: .*certificate": func(s *setup) {
		server := httptest.NewTLSServer(enginetest.Answers{})
		s.t.Cleanup(server.Close)
		s.forwardingTo(server.URL)
	},
	"warning: chain 10: the node to which .* cannot be asked": func(s *setup) { s.forwardingTo(s.serve(enginetest.Answers{})) },
	"chain 10: its client forwards .* to a node of chain 5":   func(s *setup) { s.forwardingTo(s.serve(enginetest.Answers{"eth_chainId": `"0x5"`})) },

	// Dependency sets.
	"warning: sync-chains has chains of the dependency sets": func(s *setup) {
		s.without("--chains=").with("--chains=10,130,1868", "--vn.1868.network=soneium-mainnet", "--vn.1868.l2=http://127.0.0.1:3").synchronous("10,1868")
	},
}

// remoteKey is a file that names a key which its signer does not have.
func (s *setup) remoteKey() string {
	secret, err := crypto.GenerateKey()
	require.NoError(s.t, err)
	reference := signertest.OpSigner(s.t, secret).Reference
	reference.Address, reference.Timeout = common.Address{1}.Hex(), "10s"
	text, err := json.Marshal(reference)
	require.NoError(s.t, err)
	return s.file(string(text))
}

func opMainnet(t *testing.T) *rollup.Config {
	chain, err := registry.Find("", 10)
	require.NoError(t, err)
	return chain.Rollup
}

// afterLagoon gives chain 10 a client whose head is a day past Lagoon.
func (s *setup) afterLagoon(receipts string) {
	r := opMainnet(s.t)
	time := *r.LagoonTime + 86400
	number := r.Genesis.L2.Number + (time-r.Genesis.L2Time)/r.BlockTime
	block := fmt.Sprintf(`{"hash":%q,"number":"%#x","timestamp":"%#x"}`, common.Hash{1}, number, time)
	s.client(enginetest.Answers{"eth_getBlockByNumber": block, "eth_getBlockByHash": block, "eth_getBlockReceipts": receipts})
}

func TestEveryCheckCanFail(t *testing.T) {
	var said []string
	for want, change := range table {
		t.Run(want, func(t *testing.T) {
			s := &setup{operator: newOperator(t), t: t}
			change(s)
			got := s.check(t, s.opts)
			line := regexp.MustCompile("^" + want)
			i := slices.IndexFunc(got, func(f string) bool { return line.MatchString(f) && !strings.HasPrefix(f, "ok: ") })
			require.NotEqual(t, -1, i, "%s", strings.Join(got, "\n"))
			said = append(said, got[i])
		})
	}
	findings.RequireAll(t, said, ".", "wrong", "warn", "hindersSet", "unchecked", "add", "proofRisk", "Riskf")
	findings.RequireAll(t, said, "../../../op-node/config/risks.go", "add")
	findings.RequireAll(t, said, "../../../op-node/config/altda.go", "add")
	findings.RequireAll(t, said, "../../../internal/superchain/upgrades", "Riskf")
}
