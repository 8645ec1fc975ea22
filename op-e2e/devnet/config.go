package devnet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/ioutil"
	"github.com/ethereum-optimism/optimism/op-service/jsonutil"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/genesis"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-e2e/internal/chainkind"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/config"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-node/service"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/input"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
)

// EngineMode says which execution clients run, and how.
type EngineMode string

const (
	// Embedded engines run in this process.
	Embedded EngineMode = "embedded"
	// Process engines are processes of their own, reached over the authenticated RPC.
	Process EngineMode = "process"
	// Stock engines are processes without anything of this project but the rules of upgrades. op-node builds the blocks.
	Stock EngineMode = "stock"
	// Reth engines are processes of op-reth. op-node builds the blocks.
	Reth EngineMode = "reth"
)

// unpatched says that the clients have no sessions.
func (m EngineMode) unpatched() bool { return m == Stock || m == Reth }

func (m EngineMode) program() clientProgram {
	if m == Reth {
		return opReth{}
	}
	return opGeth{unpatched: m == Stock}
}

// Config says what a devnet is made of. Start with DefaultConfig.
type Config struct {
	// Dir keeps everything; a devnet goes on from where it was left there. Empty: a
	// temporary directory that Stop removes.
	Dir string
	// RemoveDir makes Stop remove Dir.
	RemoveDir bool
	// Artifacts are the built contracts, needed for a new Dir. Empty: those of the
	// repository around the working directory.
	Artifacts string
	// Chains are the rollups' chain IDs. A Dir that exists must hold the same.
	Chains []uint64
	// Sets divides them into dependency sets, each with a proposer. The standard chains that it leaves out are one more, and
	// each other one is alone.
	Sets []genesis.Set
	// Kinds has the chains that are no standard rollups. Each with Alt-DA gets a DA server.
	Kinds map[uint64]chainkind.Kind
	// L1BlockTime and L2BlockTime in seconds.
	L1BlockTime, L2BlockTime uint64
	// L1Finality is how many blocks L1's finalized one is behind its head. 0: 20.
	L1Finality uint64
	// BlockTimes are those of chains that differ from L2BlockTime, by chain.
	BlockTimes map[uint64]uint64
	// MessageExpiry overrides how long a message may be executed, in seconds. 0: the
	// protocol's time.
	MessageExpiry uint64

	// State has further accounts for the genesis of a new Dir, by chain.
	State map[uint64]types.GenesisAlloc
	// GenesisAge dates the genesis of a new Dir back, which leaves time for blocks that are made beforehand.
	GenesisAge time.Duration
	// LeanGenesis gives a new Dir a genesis without most of the unused predeploy proxies, with which engines start sooner.
	LeanGenesis bool
	// BaseFee is the one with which the rollups of a new Dir begin, in wei. 0: 1 gwei.
	BaseFee uint64

	// KarstIn and LagoonIn are how long after L1's genesis the rollups' upgrades become active. 0: they have them from
	// the start.
	KarstIn, LagoonIn time.Duration

	// Operators is how many operators the set has; 0 is 1, which is alone and agrees with
	// nobody. A Dir that exists must be of as many.
	Operators int
	// Powers are the operators' shares of the votes, in their order; those left out have 1.
	Powers []uint64
	// Joiners are operators beside those: laid out, known to the others, with an L1 and
	// chains to follow, but neither in the set when it begins nor started. See Devnet.Joiner.
	Joiners int
	// Provers has operators submit evidence to the set's registry. It maps an operator's index to the user whose L1 account
	// pays, and gets the rewards.
	Provers map[int]int
	// Followers are nodes of the chains' owner beside a set. With them, operators have no key of a chain: followers
	// sign gossiped blocks, and serve batchers and the proposer. Their indices come after those of the joiners.
	Followers int
	// Separate runs each operator in a process of its own.
	Separate bool
	// Command runs such a process, as `devnet operator` does, with further arguments.
	// Empty: this program with the argument "operator".
	Command []string
	// OperatorCommand is Command for one operator, asked each time it is started: to run
	// another version. nil, or an empty answer: Command.
	OperatorCommand func(operator int) []string
	// ConsensusDial maps the address at which operator from dials operator to, for a proxy
	// between them. May be nil.
	ConsensusDial func(from, to int, addr string) string
	// MempoolDial is ConsensusDial for their execution clients. The proxy must be on this machine.
	MempoolDial func(from, to int, addr string) string
	// ClientDial maps the addresses at which op-nodes reach their execution clients, which is then by TCP. May be nil.
	// Not for operators in processes of their own.
	ClientDial func(addr string) string
	// L1Dial maps the address at which an operator reaches L1, for a proxy between them. May be nil.
	L1Dial func(operator int, addr string) string
	// Subblocks is in how many parts a slot is agreed on. 0: op-node's default.
	Subblocks int
	// Protocol is the protocol version at which a new Dir begins. 0: the newest. Earlier releases need 1.
	Protocol uint64

	// Relays is which messages of plain transactions the operators relay in their slot. Empty:
	// op-node's default.
	Relays relay.Mode
	// BundleOrder is which of several bundles wins. Empty: op-node's default.
	BundleOrder builder.BundleOrder
	// Order is that of plain transactions, and BundleShare the percentage of a block in which bundles go first. Zero: op-node's defaults.
	Order       engine.Order
	BundleShare uint64

	// Encrypted has the operators make a key, and take encrypted bundles.
	Encrypted bool

	// StatusPage has every operator serve its status page.
	StatusPage bool
	// ABIs are the build folders with which that page decodes calls.
	ABIs []string
	// GatewayClients are local ports, by chain, which the first operator's gateways ask in place of its clients.
	GatewayClients map[uint64]int
	// Streams has every operator serve the Subblocks streams.
	Streams bool

	Engines EngineMode
	// EnginesOf replaces Engines for some operators, by their index.
	EnginesOf map[int]EngineMode
	// Geth is the binary of engines that are processes: the patched op-geth, or a stock one.
	Geth string
	// Reth is the binary of op-reth, which the project does not build.
	Reth  string
	Ports Ports

	// Blobs makes the batchers post blobs instead of calldata.
	Blobs      bool
	NoBatcher  bool
	NoProposer bool
	// Bare is L1 and the rollups' genesis alone, without operators, batchers and proposer: for
	// other software to run the rollups on. What asks an operator does not work then.
	Bare bool
	// ProposalInterval is the time between the proposer's dispute games.
	ProposalInterval time.Duration
	// Archive has op-geth keep the state of every block, as op-reth does. A crash then loses none.
	Archive bool
	// IngressFilter has the engines' pools ask their operator's executor before they take a
	// transaction in that executes messages, as deployments do. Without it, invalid ones wait in
	// the pool until a leader drops them.
	IngressFilter bool
	// P2P switches gossip of unsafe blocks on.
	P2P bool
	// L1Poll is how often op-nodes ask for L1's head. 0: 100 ms, so that tests wait for little.
	L1Poll time.Duration
	// ConfDepth is how many L1 blocks behind the L1 head the origin of a block stays.
	ConfDepth uint64

	// Sequencer changes the shared sequencer's configuration, of every operator. May be nil.
	// For operators in processes of their own it is called once, and only times, limits and
	// the number of subblocks are taken. All chains opt in to synchronous calls if it leaves SyncChains nil.
	Sequencer func(*config.SharedSequencer)
	// Node changes the whole configuration of every operator's op-node. May be nil. Not for processes of their own.
	Node func(*config.Config)
	// Options changes what the op-node is given beside its configuration, OperatorOptions
	// what that of one operator is given. May be nil. Not for processes of their own.
	Options         func(*service.Options)
	OperatorOptions func(operator int, o *service.Options)
	// OperatorFailed is called when an operator in this process cannot go on. nil: the devnet
	// cannot go on either.
	OperatorFailed func(operator int, err error)

	// Progress is told what Start is doing. May be nil.
	Progress func(step string)

	Log log.Logger
	// LogLevel is that of operators in processes of their own, which log to files. Empty: info.
	LogLevel string
}

// operators is how many there are.
func (c *Config) operators() int { return max(1, c.Operators) }

// powers are the shares of the votes of all operators of the set.
func (c *Config) powers() []uint64 {
	out := make([]uint64, c.operators())
	for i := range out {
		out[i] = 1
	}
	copy(out, c.Powers)
	return out
}

// maxOperators is more than one machine runs.
const maxOperators = 16

// Ports are the ports to listen on, on 127.0.0.1; 0 takes a free one.
type Ports struct {
	L1              int            // HTTP and WebSocket
	Beacon          int            // L1's beacon API
	Node            int            // op-node of chain C: /C/; super roots: /
	SharedSequencer int            // sharedseq
	Status          int            // status page
	Metrics         int            // of op-node; 0: none are served, as upstream's server names no free port
	Engines         map[uint64]int // HTTP and WebSocket, by chain
	// Node, SharedSequencer, Status, Metrics and Engines are the first operator's; Stride is the distance
	// to those of the next one. 0: the others take free ones.
	Stride int
}

// at is an operator's port, given the first one's.
func (p *Ports) at(operator, port int) int {
	if port == 0 || operator > 0 && p.Stride == 0 {
		return 0
	}
	return port + operator*p.Stride
}

// of are the ports of an operator.
func (p *Ports) of(operator int) (node, rpc, status int, engines map[uint64]int) {
	engines = map[uint64]int{}
	for id, port := range p.Engines {
		engines[id] = p.at(operator, port)
	}
	return p.at(operator, p.Node), p.at(operator, p.SharedSequencer), p.at(operator, p.Status), engines
}

// metrics is the port of an operator's metrics, 0 if it serves none.
func (p *Ports) metrics(operator int) int { return p.at(operator, p.Metrics) }

// DefaultConfig is two chains with blocks of one second on an L1 with blocks of two,
// all in one process, on free ports, with a batcher per chain and a proposer.
func DefaultConfig(l log.Logger) Config {
	return Config{
		Chains: []uint64{901, 902}, L1BlockTime: 2, L2BlockTime: 1,
		Engines: Embedded, IngressFilter: true, ProposalInterval: 12 * time.Second, ConfDepth: 2, Log: l,
	}
}

// Check says what is wrong with the configuration, in one line.
func (c *Config) Check() error {
	switch {
	case len(c.Chains) == 0:
		return errors.New("no chains: expected at least one chain ID")
	case c.L1BlockTime < minL1BlockTime:
		return fmt.Errorf("L1 block time of %d s: expected at least %d s", c.L1BlockTime, minL1BlockTime)
	case c.L2BlockTime == 0:
		return errors.New("L2 block time of 0 s: expected at least 1 s")
	case c.L2BlockTime > c.L1BlockTime:
		return fmt.Errorf("L2 block time of %d s: expected at most the L1 block time of %d s", c.L2BlockTime, c.L1BlockTime)
	case slices.ContainsFunc(slices.Collect(maps.Values(c.BlockTimes)), func(t uint64) bool { return t == 0 || t > c.L1BlockTime }):
		return fmt.Errorf("L2 block times %v: expected 1 s to the L1 block time of %d s", c.BlockTimes, c.L1BlockTime)
	case c.KarstIn%time.Second != 0 || c.LagoonIn%time.Second != 0 || c.KarstIn < 0 || c.LagoonIn < c.KarstIn:
		return fmt.Errorf("upgrades: Karst in %v and Lagoon in %v: expected whole seconds, and Lagoon not before Karst", c.KarstIn, c.LagoonIn)
	case c.KarstIn > 0 && c.LagoonIn < c.KarstIn+time.Duration(c.L1BlockTime)*time.Second: // no L2 block time is longer
		return fmt.Errorf("upgrades: Karst in %v and Lagoon in %v: expected at least %d s between them, as they cannot share a block", c.KarstIn, c.LagoonIn, c.L1BlockTime)
	case !c.NoProposer && c.ProposalInterval <= 0:
		return fmt.Errorf("proposal interval %v: expected more than 0", c.ProposalInterval)
	case c.Operators < 0 || c.Operators > maxOperators:
		return fmt.Errorf("%d operators: expected 1 to %d", c.Operators, maxOperators)
	case len(c.Powers) > c.operators() || slices.Contains(c.Powers, 0):
		return fmt.Errorf("powers %v of %d operators: expected at most one for each, of 1 or more", c.Powers, c.operators())
	case c.Joiners < 0 || c.operators()+c.Joiners > maxOperators:
		return fmt.Errorf("%d operators that join %d: expected at most %d in all", c.Joiners, c.operators(), maxOperators)
	case c.Followers < 0 || c.Followers > maxOperators || c.Followers > 0 && c.operators() == 1:
		return fmt.Errorf("%d followers of %d operators: expected at most %d, of 2 operators or more", c.Followers, c.operators(), maxOperators)
	case c.Subblocks < 0:
		return fmt.Errorf("%d subblocks in a slot: expected 1 or more", c.Subblocks)
	case c.Separate && (c.Options != nil || c.OperatorOptions != nil):
		return errors.New("options of the op-node cannot be changed when operators are processes of their own")
	case c.Log == nil:
		return errors.New("no logger")
	}
	for id := range c.State {
		if !slices.Contains(c.Chains, id) {
			return fmt.Errorf("a state for chain %d: expected one of %v", id, c.Chains)
		}
	}
	for id, kind := range c.Kinds {
		if !slices.Contains(c.Chains, id) {
			return fmt.Errorf("chain %d is to be of the kind %s: expected one of %v", id, kind, c.Chains)
		}
	}
	for _, mode := range c.engineModes() {
		if err := c.checkEngines(mode); err != nil {
			return err
		}
	}
	return genesis.CheckSets(c.Sets, c.Chains)
}

// engineModes are those of all operators, then of those that join, then of followers.
func (c *Config) engineModes() []EngineMode {
	modes := make([]EngineMode, c.operators()+c.Joiners+c.Followers)
	for i := range modes {
		modes[i] = cmp.Or(c.EnginesOf[i], c.Engines)
	}
	return modes
}

func (c *Config) checkEngines(mode EngineMode) error {
	source, isProcess := map[EngineMode]string{
		Process: "`make build` makes bin/op-geth",
		Stock:   "`make stock-geth` makes build/stock/op-geth",
		Reth:    "expected the path of an op-reth that you have installed",
	}[mode]
	if mode == Embedded {
		return nil
	}
	if !isProcess {
		return fmt.Errorf("engine mode %q: expected %q, %q, %q or %q", mode, Embedded, Process, Stock, Reth)
	}
	name, binary := mode.program().name(), c.binary(mode)
	if binary == "" {
		return fmt.Errorf("no %s binary for engines as processes: expected its path", name)
	}
	if _, err := exec.LookPath(binary); err != nil {
		return fmt.Errorf("%s binary %s: no such file, or not a program: %s", name, binary, source)
	}
	return nil
}

// binary is that of engines that are processes.
func (c *Config) binary(mode EngineMode) string {
	if mode == Reth {
		return c.Reth
	}
	return c.Geth
}

// blockTime of a chain, in seconds.
func (c *Config) blockTime(chain uint64) uint64 {
	if t, ok := c.BlockTimes[chain]; ok {
		return t
	}
	return c.L2BlockTime
}

// kept are the settings that a directory is bound to.
type kept struct {
	Chains        []uint64          `json:"chains"`
	L1BlockTime   uint64            `json:"l1BlockTime"`
	L2BlockTime   uint64            `json:"l2BlockTime"`
	BlockTimes    map[uint64]uint64 `json:"blockTimes,omitempty"`
	MessageExpiry uint64            `json:"messageExpiry"`
	Operators     int               `json:"operators,omitempty"` // 0: one that is alone
	KarstIn       time.Duration     `json:"karstIn,omitempty"`
	LagoonIn      time.Duration     `json:"lagoonIn,omitempty"`
	State         common.Hash       `json:"state,omitzero"`
	Archive       bool              `json:"archive,omitempty"`
	Sets          []genesis.Set     `json:"dependencySets,omitempty"`

	Kinds map[uint64]chainkind.Kind `json:"kinds,omitempty"`
}

const keptFile = "devnet.json"

// maxSettings is above the size of what a devnet keeps of itself.
const maxSettings = 1 << 20

// keep binds dir to the settings, or says which of them differs from what it is bound to.
func (c *Config) keep(dir string) error {
	chains := slices.Sorted(slices.Values(c.Chains))
	now := kept{Chains: chains, L1BlockTime: c.L1BlockTime, L2BlockTime: c.L2BlockTime, BlockTimes: c.BlockTimes, MessageExpiry: c.MessageExpiry, KarstIn: c.KarstIn, LagoonIn: c.LagoonIn, Archive: c.Archive, Sets: c.Sets, Kinds: c.Kinds}
	if n := c.operators(); n > 1 {
		now.Operators = n
	}
	var err error
	if now.State, err = c.stateHash(); err != nil {
		return err
	}
	path := filepath.Join(dir, keptFile)
	data, err := input.File(path, maxSettings)
	if errors.Is(err, fs.ErrNotExist) {
		return jsonutil.WriteJSON(now, ioutil.ToAtomicFile(path, 0o644))
	}
	if err != nil {
		return err
	}
	var was kept
	if err := json.Unmarshal(data, &was); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	c.Archive = c.Archive || was.Archive // its databases have an archive's scheme
	differs := func(what string, is, was any) error {
		return fmt.Errorf("%s is %v, but %s was made with %v: use that, or another directory", what, is, dir, was)
	}
	switch {
	case !slices.Equal(was.Chains, now.Chains):
		return differs("the set of chains", now.Chains, was.Chains)
	case fmt.Sprint(was.Sets) != fmt.Sprint(now.Sets):
		return differs("the list of dependency sets", now.Sets, was.Sets)
	case !maps.Equal(was.Kinds, now.Kinds):
		return differs("the list of the chains' kinds", now.Kinds, was.Kinds)
	case was.L1BlockTime != now.L1BlockTime:
		return differs("the L1 block time", now.L1BlockTime, was.L1BlockTime)
	case was.L2BlockTime != now.L2BlockTime:
		return differs("the L2 block time", now.L2BlockTime, was.L2BlockTime)
	case !maps.Equal(was.BlockTimes, now.BlockTimes):
		return differs("the chains' block times", now.BlockTimes, was.BlockTimes)
	case was.MessageExpiry != now.MessageExpiry:
		return differs("the message expiry", now.MessageExpiry, was.MessageExpiry)
	case len(c.State) > 0 && was.State != now.State:
		return fmt.Errorf("%s was not made from these state files: leave them out, or use another directory", dir)
	case was.Operators != now.Operators:
		return differs("the number of operators", max(1, now.Operators), max(1, was.Operators))
	case was.KarstIn != now.KarstIn || was.LagoonIn != now.LagoonIn:
		return differs("the time until Karst and Lagoon", []time.Duration{now.KarstIn, now.LagoonIn}, []time.Duration{was.KarstIn, was.LagoonIn})
	}
	return nil
}
