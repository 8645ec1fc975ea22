package cometbft

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"net"
	"time"

	cmtcfg "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Config of an operator's rotation. Optional fields that are zero have their defaults.
type Config struct {
	// Dir has the keys, the blocks, the votes and the sign states. It belongs to this operator and
	// this set alone: two processes with copies of it would sign twice.
	Dir string
	// Genesis has the first set of operators.
	Genesis *operators.Genesis
	// OperatorKey signs subblocks. nil for a follower, which verifies and never leads.
	OperatorKey *ecdsa.PrivateKey
	// Operator takes the place of OperatorKey, and may be remote.
	Operator keys.Key
	// Password opens the consensus key, if it is protected. A new key is protected with it.
	Password keyfile.Password
	// Listen is the host:port that other operators connect to. Port 0 takes a free one.
	Listen string
	// Peers are the other nodes, as nodeID@host:port, or with FollowerPrefix. Only they may connect, unless Public.
	Peers []string
	// Public lets nodes connect that are not in Peers.
	Public bool

	// OnBundle receives the bundles that peers send, in a goroutine of the rotation. It returns nil if
	// a bundle is new and valid; the bundle is then passed on. Errors that wrap ErrKnown or ErrNotNow
	// are no fault of the peer. ErrGarbage ends the peer's connection at once, and many other errors
	// end it, too.
	OnBundle func(data []byte) error
	// OnSubmission receives the submissions that peers send in place of bundles from protocol version 2 on, as OnBundle does.
	OnSubmission func(data []byte) error
	// OnMeasure receives what peers send with BroadcastMeasure, as OnBundle does. Measures returns those for a peer that connects. Optional.
	OnMeasure func(data []byte) error
	Measures  func() [][]byte
	// OnCancel receives the cancellations of bundles that peers send, as OnBundle does.
	OnCancel func(data []byte) error
	// OnEnvelope receives the encrypted bundles that peers send, as OnBundle does.
	OnEnvelope func(data []byte) error
	// Quoter has what an operator tells followers about its prices for wallets, and takes that at other nodes. Optional.
	Quoter gossip.Quoter
	// Mempools has this node's execution clients, and takes those of its peers. Optional.
	Mempools gossip.Mempools
	// OnThrottle receives what a follower sends with SendThrottle. It must not block. An error ends the connection. Optional.
	OnThrottle func(node string, data []byte) error
	// Lane is the machine's. Optional for a set without encrypted bundles.
	Lane Lane
	// Bundles returns the bundles for a peer that connects. Optional.
	Bundles func() [][]byte
	// Submissions returns the submissions for a peer that connects. Optional.
	Submissions func() [][]byte
	// OnRejected receives the proposals that this operator does not vote for, with one of the
	// reasons Reject…. It must not block. Optional.
	OnRejected func(t rotation.Turn, reason string, err error)
	// Fatal is called once, with the reason, when the rotation cannot go on. The process has to end.
	Fatal func(error)
	// Retain returns the lowest height that others still need; 0: all heights are needed. nil: nobody
	// else needs any.
	Retain func() uint64
	// Ledger is the machine's, from which peers fetch snapshots. Optional.
	Ledger *ledger.Ledger
	// SafeSlot returns the slot up to which all chains are safe on L1, where snapshots begin. Optional.
	SafeSlot func() (sequence.Slot, bool)
	// OnBehind receives whether the peers have pruned heights that this node needs, when that changes. Optional.
	OnBehind func(behind bool)
	// OnHeld receives why this node signs nothing until it is restarted, and what to do. It is called at most once. Optional.
	OnHeld func(reason string)
	// OnParams receives the agreed parameters: in New, and between two slots when they change. A machine that is not
	// rotation.Drivable learns them only so. It is not called while the set is at protocol version 1.
	OnParams func(protocol.Params)
	// OnRatifiable receives after each height whether an amendment has its approvals, or the registry has news. The machine then has to
	// seal the slot in its next turn, since only that subblock can carry them. Optional.
	OnRatifiable func(due bool)
	// Registry is optional. Without it this operator votes for no entries.
	Registry Registry
	// Program and Settings are announced to the peers. Optional.
	Program  string
	Settings protocol.Settings
	// LimitAnnouncement lowers the announced version to what the node's engines serve, given the version in force. Optional.
	LimitAnnouncement func(a protocol.Announcement, inForce uint64) protocol.Announcement

	Log     log.Logger
	Clock   clock.Clock // optional
	Metrics Metrics     // optional

	Timeouts Timeouts
	Gossip   GossipLimits
	// KeepHeights is how many heights are kept for operators that have fallen behind. Default 20000.
	KeepHeights uint64
	// NoReadiness leaves the chains that operators are ready for out of the votes. It is for
	// measurements, and must be the same at every operator.
	NoReadiness bool

	// intercept changes proposals, in tests of operators that lie.
	intercept interceptor
	// unguarded signs also if the keys are in use elsewhere, in tests of operators that vote twice.
	unguarded bool
}

// Intercept has f replace the transactions of each block that this operator proposes. It is for tests of operators that lie.
func (c *Config) Intercept(f func(height uint64, txs [][]byte) [][]byte) { c.intercept = f }

// Lane is what the rotation does for encrypted bundles; *lane.Lane in production, which explains the methods.
type Lane interface {
	SetOperators(members []keygen.Member)
	Vote() (wanted bool, data []byte)
	Heard(operator common.Address, wanted bool, data []byte)
	Round(round int, empty func(round int) bool)
	Waiting() [][]byte
	VoteBytes() int
}

// Timeouts of the agreement. They do not touch safety. Propose, Vote, Short, Gone, Misses and Signs
// should be the same at every operator, so that all give a leader the same time.
type Timeouts struct {
	// Propose is how long operators wait for a leader's subblock, beyond a block time of the sequencer. Default 250 ms.
	Propose time.Duration
	// Vote is how long operators wait for further votes when two thirds have voted, but not for the
	// same block. Default 50 ms.
	Vote time.Duration
	// Short replaces Propose for operators whose turns are shortened. Default 20 ms.
	Short time.Duration
	// Gone replaces Propose and Vote for operators whose connection to this node has ended: their
	// process is gone. Default 2 ms.
	Gone time.Duration
	// Misses is how many turns in a row an operator misses before its turns are shortened.
	// Default 3.
	Misses uint64
	// Signs is how many votes such an operator needs until its turns have their full length again.
	// Each height without its vote counts against it. Default 20. When the operator then misses
	// again, the number doubles, up to 64 times Signs.
	Signs uint64

	// Lead is how long before Machine.Due the leader's turn begins. Default 20 ms.
	Lead time.Duration
	// Margin is the part of Propose that a subblock's way to the other operators may take. Default 60 ms.
	Margin time.Duration
	// Call is the longest a call into the machine may take. Default 1 minute.
	Call time.Duration
}

// GossipLimits bound what peers may send.
type GossipLimits struct {
	Bytes          int     // of a message. Default 256 KB
	MessagesPerSec float64 // of a peer. Default 2000
	BytesPerSec    float64 // of a peer. Default 8 MB
	Queue          int     // messages of all peers that wait here. Default 4096
	Seen           int     // messages that are remembered. Default 65536
	Faults         int     // invalid messages of a peer; one more is allowed each second. Default 20
}

func setDefault[T comparable](v *T, d T) {
	var zero T
	if *v == zero {
		*v = d
	}
}

func (c *Config) setDefaults() {
	c.Operator = keys.Either(c.Operator, c.OperatorKey)
	setDefault[clock.Clock](&c.Clock, clock.SystemClock)
	setDefault[Metrics](&c.Metrics, NoMetrics{})
	setDefault[Registry](&c.Registry, noRegistry{})
	if c.SafeSlot == nil {
		c.SafeSlot = func() (sequence.Slot, bool) { return 0, false }
	}
	if c.OnParams == nil {
		c.OnParams = func(protocol.Params) {}
	}
	if c.OnRatifiable == nil {
		c.OnRatifiable = func(bool) {}
	}
	if c.Lane == nil {
		c.Lane = lane.New(lane.Config{Log: c.Log})
	}
	setDefault(&c.Timeouts.Propose, 250*time.Millisecond)
	setDefault(&c.Timeouts.Vote, 50*time.Millisecond)
	setDefault(&c.Timeouts.Short, 20*time.Millisecond)
	setDefault(&c.Timeouts.Gone, 2*time.Millisecond)
	setDefault(&c.Timeouts.Misses, 3)
	setDefault(&c.Timeouts.Signs, 20)
	setDefault(&c.Timeouts.Lead, 20*time.Millisecond)
	setDefault(&c.Timeouts.Margin, 60*time.Millisecond)
	setDefault(&c.Timeouts.Call, time.Minute)
	setDefault(&c.Gossip.Bytes, 256<<10)
	setDefault(&c.Gossip.MessagesPerSec, 2000)
	setDefault(&c.Gossip.BytesPerSec, 8<<20)
	setDefault(&c.Gossip.Queue, 4096)
	setDefault(&c.Gossip.Seen, 65536)
	setDefault(&c.Gossip.Faults, 20)
	setDefault(&c.KeepHeights, 20000)
}

// Check says what is wrong with the configuration.
func (c *Config) Check() error {
	if c.Dir == "" {
		return errors.New("consensus: no directory")
	}
	if c.Genesis == nil {
		return errors.New("consensus: no genesis of the operators")
	}
	if err := c.Genesis.Check(); err != nil {
		return err
	}
	if c.Log == nil || c.Fatal == nil {
		return errors.New("consensus: no log, or no function for fatal errors")
	}
	if _, _, err := net.SplitHostPort(c.Listen); err != nil {
		return fmt.Errorf("consensus: address to listen on %q must be host:port: %w", c.Listen, err)
	}
	if err := gossip.CheckPeers(c.Peers); err != nil {
		return err
	}
	t := c.Timeouts
	positive := min(t.Margin, t.Short, t.Vote, t.Call) > 0 && t.Lead >= 0
	if !positive || t.Propose <= max(t.Margin, t.Short) {
		return fmt.Errorf("consensus: timeouts %+v: Propose must be above Margin and above Short, and all must be positive", t)
	}
	g := c.Gossip
	negative := min(g.Bytes, g.Queue, g.Seen, g.Faults) < 0 || g.MessagesPerSec < 0
	if negative || g.BytesPerSec < float64(g.Bytes) {
		return fmt.Errorf("consensus: gossip limits %+v must be positive, and a peer must be able to send one message a second", g)
	}
	return nil
}

// cometConfig returns CometBFT's configuration. With CometBFT's defaults the agreement on a subblock
// takes two to five times as long.
func (c *Config) cometConfig() *cmtcfg.Config {
	conf := cmtcfg.DefaultConfig()
	conf.SetRoot(c.Dir)
	conf.Moniker = c.Genesis.Set
	conf.DBBackend = "goleveldb"
	conf.RPC.ListenAddress, conf.RPC.GRPCListenAddress, conf.RPC.PprofListenAddress = "", "", ""
	conf.Instrumentation.Prometheus = false // its registry is global: a second node in the process would panic
	conf.TxIndex.Indexer = "null"
	conf.Storage.DiscardABCIResponses = true
	conf.FilterPeers = true // by app.Query

	p := conf.P2P
	p.ListenAddress = "tcp://" + c.Listen
	p.AllowDuplicateIP = true
	p.AddrBookStrict = false
	p.PexReactor = false
	p.SendRate, p.RecvRate = 512_000_000, 512_000_000
	p.FlushThrottleTimeout = time.Millisecond
	p.MaxPacketMsgPayloadSize = 65536
	p.MaxNumInboundPeers = 2 * operators.MaxOperators
	p.MaxNumOutboundPeers = 2 * operators.MaxOperators
	p.DialTimeout = time.Second
	p.HandshakeTimeout = 3 * time.Second
	// dial.go dials the peers. CometBFT gives up on persistent peers after a few tries with hours in
	// between.
	p.PersistentPeers = ""

	conf.BlockSync.AdaptiveSync = false // CometBFT warns that it can cause equivocation
	conf.Mempool.Type = cmtcfg.MempoolTypeNop
	conf.Mempool.Recheck = false

	k := conf.Consensus
	// These count only without cometbft-patches, which ask app.Timeout.
	k.TimeoutPropose, k.TimeoutProposeDelta = c.Timeouts.Propose, c.Timeouts.Propose/4
	k.TimeoutPrevote, k.TimeoutPrevoteDelta = c.Timeouts.Vote, c.Timeouts.Vote/4
	k.TimeoutPrecommit, k.TimeoutPrecommitDelta = c.Timeouts.Vote, c.Timeouts.Vote/4
	k.TimeoutCommit = 0 // app.pace sets it at each commit
	k.SkipTimeoutCommit = false
	k.PeerGossipSleepDuration = 2 * time.Millisecond // only without cometbft-patches, which wake the gossip instead
	// This query brings the votes that vouch for a locked block when one voter has voted twice. It has to come within a turn.
	k.PeerQueryMaj23SleepDuration = 100 * time.Millisecond
	k.CreateEmptyBlocks = true
	// A block's time must be the median of the votes for its parent. To refuse it for being ahead of the clock would refuse
	// every possible block, and CometBFT panics if the others have voted for it. It takes no 0 for "off".
	k.BlockTimeTolerance = 200 * 365 * 24 * time.Hour
	return conf
}

// genesisDoc returns the set's genesis in CometBFT's form.
func genesisDoc(g *operators.Genesis, readiness bool) (*types.GenesisDoc, error) {
	doc := &types.GenesisDoc{ChainID: g.Set, GenesisTime: g.Time, ConsensusParams: agreed.ConsensusParams(readiness), InitialHeight: 1}
	for _, o := range operators.NewSet(g).Operators() {
		key := ed25519.PubKey(o.ConsensusKey[:])
		doc.Validators = append(doc.Validators, types.GenesisValidator{Address: key.Address(), PubKey: key, Power: int64(o.Power), Name: o.Name})
	}
	if err := doc.ValidateAndComplete(); err != nil {
		return nil, fmt.Errorf("consensus: genesis of the operators: %w", err)
	}
	return doc, nil
}
