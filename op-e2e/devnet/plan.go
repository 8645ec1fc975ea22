package devnet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/must"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/embedded"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/cometbft"
)

// Names in a devnet's directory.
const (
	genesisDir    = "genesis"
	operatorsDir  = "operators"
	operatorsFile = "operators.json" // genesis of the set
	sequencerDir  = "sequencer"
	planFile      = "plan.json"
	operatorLog   = "operator.log"
)

// operatorPlan says how one operator is run. It is a file for an operator that is a
// process of its own.
type operatorPlan struct {
	Index   int        `json:"index"`
	Root    string     `json:"root"` // the devnet's directory
	Dir     string     `json:"dir"`  // the operator's; the first one's is the devnet's
	L1      string     `json:"l1"`
	Beacon  string     `json:"beacon"`
	Chains  []uint64   `json:"chains"`
	Mode    EngineMode `json:"engines"`
	Geth    string     `json:"geth,omitempty"` // binary of engines that are processes, op-reth's too
	Small   bool       `json:"smallCaches"`
	Filter  bool       `json:"ingressFilter"`
	Archive bool       `json:"archive"`

	Kinds     map[uint64]chainkind.Kind `json:"kinds,omitempty"`
	DAServers map[uint64]string         `json:"daServers,omitempty"`

	Node        int                 `json:"nodePort"` // 0: any free one, which it then keeps
	RPC         int                 `json:"sharedSequencerPort"`
	StatusPage  bool                `json:"statusPage"`
	ABIs        []string            `json:"abis,omitempty"`
	Status      int                 `json:"statusPort"`
	Protocol    uint64              `json:"protocol,omitempty"` // of an operator that is alone
	Encrypted   bool                `json:"encrypted,omitempty"`
	Relays      relay.Mode          `json:"relays,omitempty"`
	BundleOrder builder.BundleOrder `json:"bundleOrder,omitempty"`
	Order       engine.Order        `json:"order,omitempty"`
	BundleShare uint64              `json:"bundleShare,omitempty"`
	Streams     bool                `json:"streams"`
	Subblocks   int                 `json:"streamsPort"`
	Metrics     int                 `json:"metricsPort,omitempty"` // 0: none are served
	Engine      map[uint64]int      `json:"enginePorts"`
	EngineP2P   map[uint64]int      `json:"engineP2PPorts,omitempty"`
	EnginePeers map[uint64][]string `json:"enginePeers,omitempty"` // enode URLs

	Operators string         `json:"operators,omitempty"` // genesis file of the set; empty: this operator is alone
	Listen    string         `json:"consensus,omitempty"`
	Peers     []string       `json:"consensusPeers,omitempty"`
	Prover    *int           `json:"prover,omitempty"` // the user that pays for its evidence
	Follower  bool           `json:"follower,omitempty"`
	Mempools  map[uint64]int `json:"mempools,omitempty"` // the gateway's clients, if not its own: a follower's forward nothing
	Keyless   bool           `json:"keyless,omitempty"`  // an operator that leaves the chains' keys to followers

	ConfDepth uint64        `json:"confDepth"`
	L1Poll    time.Duration `json:"l1Poll,omitempty"` // ns
	P2P       bool          `json:"p2p"`
	Tuning    tuning        `json:"tuning"`
	LogLevel  string        `json:"logLevel"`
}

// tuning is what Config.Sequencer may change for operators in processes of their own.
type tuning struct {
	ChainGrace     time.Duration  `json:"chainGrace"` // ns, as all of them
	FillLead       time.Duration  `json:"fillLead"`
	SealLead       time.Duration  `json:"sealLead"`
	Subblocks      int            `json:"subblocks"`
	Bundles        config.Bundles `json:"bundles"`
	TimeoutPropose time.Duration  `json:"timeoutPropose"`
	TimeoutVote    time.Duration  `json:"timeoutVote"`
	RPCRate        float64        `json:"rpcRate"`
	RelaySlotGas   uint64         `json:"relaySlotGas"`
	RelaySenderGas uint64         `json:"relaySenderGas"`
	RelayBudget    float64        `json:"relayBudget,omitempty"`
	RPCTrusted     []netip.Prefix `json:"rpcTrusted,omitempty"`
	RPCProxies     []netip.Prefix `json:"rpcProxies,omitempty"`
}

func tuningOf(s *config.SharedSequencer) tuning {
	return tuning{s.ChainGrace, s.FillLead, s.SealLead, s.Subblocks, s.Bundles, s.Agreement.TimeoutPropose, s.Agreement.TimeoutVote, s.RPCRate, s.Relays.SlotGas, s.Relays.SenderGas, s.RelayBudget, s.RPCTrusted, s.RPCProxies}
}

func (t *tuning) apply(s *config.SharedSequencer) {
	s.ChainGrace, s.FillLead, s.SealLead, s.Subblocks, s.Bundles = t.ChainGrace, t.FillLead, t.SealLead, t.Subblocks, t.Bundles
	s.Agreement.TimeoutPropose, s.Agreement.TimeoutVote = t.TimeoutPropose, t.TimeoutVote
	s.RPCRate, s.Relays.SlotGas, s.Relays.SenderGas, s.RelayBudget = t.RPCRate, t.RelaySlotGas, t.RelaySenderGas, t.RelayBudget
	s.RPCTrusted, s.RPCProxies = t.RPCTrusted, t.RPCProxies
}

// plans lays out all operators, then those that join, then followers: directories, ports, keys, who knows whom.
func (d *Devnet) plans() ([]*operatorPlan, error) {
	n := d.cfg.operators() + d.cfg.Joiners + d.cfg.Followers
	plans := make([]*operatorPlan, n)
	ss := config.DefaultSharedSequencer()
	features(&ss, d.cfg.Encrypted)
	setOrdering(&ss, d.cfg.Order, d.cfg.BundleOrder, d.cfg.BundleShare)
	if d.cfg.Subblocks != 0 {
		ss.Subblocks = d.cfg.Subblocks
	}
	ss.RelayBudget = 0 // its ether is free
	if d.cfg.Sequencer != nil {
		d.cfg.Sequencer(&ss)
	}
	optIn(&ss, d.chains, d.cfg.Kinds)
	for i, mode := range d.cfg.engineModes() {
		p := &operatorPlan{
			Index: i, Root: d.dir, Dir: d.operatorDir(i), L1: d.l1.HTTP(), Beacon: d.l1.Beacon(), Chains: d.chains,
			Mode: mode, Geth: d.cfg.binary(mode), Small: n > 1, ConfDepth: d.cfg.ConfDepth, L1Poll: d.cfg.L1Poll, P2P: d.cfg.P2P, Filter: d.cfg.IngressFilter, Archive: d.cfg.Archive,
			Tuning: tuningOf(&ss), LogLevel: cmp.Or(d.cfg.LogLevel, "info"),
		}
		if mode.unpatched() { // or developers would get no traces
			p.Tuning.RPCTrusted = append(slices.Clone(ss.RPCTrusted), netip.MustParsePrefix("127.0.0.0/8"))
		}
		if d.cfg.L1Dial != nil {
			p.L1 = "http://" + d.cfg.L1Dial(i, strings.TrimPrefix(p.L1, "http://"))
		}
		p.Node, p.RPC, p.Status, p.Engine = d.cfg.Ports.of(i)
		p.ABIs = d.cfg.ABIs
		p.Kinds, p.DAServers = d.cfg.Kinds, d.DAServers()
		if i == 0 {
			p.Mempools = d.cfg.GatewayClients
		}
		p.StatusPage, p.Streams, p.Relays, p.Encrypted = d.cfg.StatusPage, d.cfg.Streams, d.cfg.Relays, d.cfg.Encrypted
		p.Order, p.BundleOrder, p.BundleShare = d.cfg.Order, d.cfg.BundleOrder, d.cfg.BundleShare
		p.Metrics = d.cfg.Ports.metrics(i)
		if user, ok := d.cfg.Provers[i]; ok {
			p.Prover = &user
		}
		p.Follower = i >= n-d.cfg.Followers
		p.Keyless = d.cfg.Followers > 0 && !p.Follower
		plans[i] = p
	}
	if n == 1 {
		plans[0].Protocol = d.cfg.Protocol
	}
	ports := newPorts()
	if n == 1 && !d.cfg.Separate {
		if d.cfg.IngressFilter { // the engines have to know it before anything listens there
			plans[0].RPC = ports.next(plans[0].RPC)
		}
		return plans, ports.err
	}
	return plans, d.connect(plans, ports, ss.Params(cmp.Or(d.cfg.Protocol, protocol.Highest())))
}

func (d *Devnet) operatorDir(operator int) string {
	if operator == 0 {
		return d.dir
	}
	return filepath.Join(d.dir, operatorsDir, strconv.Itoa(operator))
}

// EngineDir is where an operator's execution client keeps a chain. The operator starts on what StartClient has left there.
func (d *Devnet) EngineDir(operator int, chain uint64) string {
	return engineDir(d.operatorDir(operator), chain)
}

func engineDir(operatorDir string, chain uint64) string {
	return filepath.Join(operatorDir, "engines", strconv.FormatUint(chain, 10))
}

// features switches on what every devnet has.
func features(s *config.SharedSequencer, encrypted bool) {
	s.Refunds = refund.NameBackrun
	s.Followers = true
	s.Encrypted = encrypted
}

func setOrdering(s *config.SharedSequencer, fills engine.Order, bundles builder.BundleOrder, share uint64) {
	s.Order, s.BundleOrder, s.BundleShare = cmp.Or(fills, s.Order), cmp.Or(bundles, s.BundleOrder), cmp.Or(share, s.BundleShare)
}

// optIn has all chains with ether as gas opt in to synchronous calls, unless Config.Sequencer has chosen some, or settings rule the calls out.
func optIn(s *config.SharedSequencer, chains []uint64, kinds map[uint64]chainkind.Kind) {
	chains = slices.DeleteFunc(slices.Clone(chains), func(id uint64) bool { return kinds[id].GasToken })
	_, tooMany := protocol.ParseChainList(protocol.ChainList(chains))
	if s.SyncChains == nil && len(chains) > 1 && tooMany == nil && !s.LaterMessagesOnly && s.SoloVersion != protocol.V1 {
		s.SyncChains = chainIDs(chains)
	}
}

// connect gives operators of a set their places: ports, which have to be known before
// anything runs, and peers.
func (d *Devnet) connect(plans []*operatorPlan, ports *ports, params protocol.Params) error {
	for _, p := range plans {
		p.EngineP2P, p.EnginePeers = map[uint64]int{}, map[uint64][]string{}
		engine := map[uint64]int{}
		for _, id := range d.chains {
			p.EngineP2P[id], engine[id] = ports.next(0), ports.next(p.Engine[id])
		}
		p.Node, p.RPC, p.Engine = ports.next(p.Node), ports.next(p.RPC), engine
		if p.StatusPage {
			p.Status = ports.next(p.Status)
		}
		if p.Streams {
			p.Subblocks = ports.next(0)
		}
		p.Listen = fmt.Sprintf("127.0.0.1:%d", ports.next(0))
	}
	if ports.err != nil {
		return ports.err
	}
	if len(plans) == 1 {
		plans[0].Listen = "" // alone: in a process of its own, that is all
		return nil
	}
	file := filepath.Join(d.dir, operatorsFile)
	ids, err := initSet(file, plans, d.cfg.powers(), params, d.keys)
	if err != nil {
		return err
	}
	for i, p := range plans {
		p.Operators = file
		if p.Follower {
			p.Mempools = maps.Clone(plans[0].Engine)
		}
		for j, q := range plans {
			if i == j || p.Follower && q.Follower {
				continue
			}
			if q.Follower {
				p.Peers = append(p.Peers, cometbft.FollowerPrefix+ids[j])
				continue
			}
			addr := q.Listen
			if d.cfg.ConsensusDial != nil {
				addr = d.cfg.ConsensusDial(i, j, addr)
			}
			p.Peers = append(p.Peers, ids[j]+"@"+addr)
			if p.Follower { // it stays out of the mempools' network
				continue
			}
			if j >= d.cfg.operators() { // as with a registry, no settings name the clients of an operator that joins
				continue
			}
			for _, id := range d.chains {
				key := must.Get(d.keys.EngineNode(j, id))
				port := q.EngineP2P[id]
				if d.cfg.MempoolDial != nil {
					port = portOf(d.cfg.MempoolDial(i, j, fmt.Sprintf("127.0.0.1:%d", port)))
				}
				node := embedded.Peer(&key.PublicKey, net.IPv4(127, 0, 0, 1), port)
				p.EnginePeers[id] = append(p.EnginePeers[id], node.URLv4())
			}
		}
	}
	return nil
}

// consensusDir is where an operator keeps what the agreement needs, its keys among it.
func (p *operatorPlan) consensusDir() string {
	return config.ConsensusDir(filepath.Join(p.Dir, sequencerDir))
}

// initSet makes the operators' consensus keys and the genesis of a set of the first of
// them, those that have power, unless they are there, and returns all node IDs.
func initSet(file string, plans []*operatorPlan, powers []uint64, params protocol.Params, keys *genesis.Keys) ([]string, error) {
	var ids []string
	g := &operators.Genesis{Set: "devnet", Time: time.Now().UTC().Truncate(time.Second), Chains: chainIDs(plans[0].Chains)}
	if params.Agreed() {
		g.Params = params
	}
	for i, p := range plans {
		k, err := cometbft.InitKeys(p.consensusDir())
		if err != nil {
			return nil, fmt.Errorf("operator %d: %w", i, err)
		}
		ids = append(ids, k.NodeID)
		if i >= len(powers) {
			continue
		}
		key := must.Get(keys.Operator(i))
		name := fmt.Sprintf("operator-%d", i)
		if err := crypto.SaveECDSA(filepath.Join(filepath.Dir(file), name+".key"), key); err != nil { // for the commands that change the set
			return nil, err
		}
		g.Operators = append(g.Operators, operators.Operator{
			Name: name, Address: crypto.PubkeyToAddress(key.PublicKey), ConsensusKey: k.ConsensusKey, Power: powers[i],
		})
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return ids, err // nil: it was made before
	}
	return ids, g.Write(file)
}

// write puts the plan where the operator's process looks for it.
func (p *operatorPlan) write() error {
	path := planPath(p.Root, p.Index)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return jsonutil.WriteJSON(p, ioutil.ToAtomicFile(path, 0o644))
}

func planPath(root string, index int) string {
	return filepath.Join(root, operatorsDir, strconv.Itoa(index), planFile)
}

// logPath is where an operator's process logs.
func (p *operatorPlan) logPath() string {
	return filepath.Join(p.Root, operatorsDir, strconv.Itoa(p.Index), operatorLog)
}

func readPlan(root string, index int) (*operatorPlan, error) {
	path := planPath(root, index)
	data, err := input.File(path, maxSettings)
	if err != nil {
		return nil, fmt.Errorf("operator %d: %w: expected a directory in which a devnet with operators in processes of their own runs", index, err)
	}
	p := new(operatorPlan)
	if err := json.Unmarshal(data, p); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// ports hands out ports, and keeps the first error.
type ports struct{ err error }

func newPorts() *ports { return new(ports) }

// next is the given port, or a free one if that is 0.
func (p *ports) next(given int) (port int) {
	if given != 0 || p.err != nil {
		return given
	}
	port, p.err = freeport.Reserve()
	return port
}
