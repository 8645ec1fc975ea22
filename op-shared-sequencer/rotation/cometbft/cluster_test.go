package cometbft

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	cmtcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/signing"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/freeport"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/pace"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/wait"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// What is promised, and where it is tested:
//
//	all agree on one sequence and lead in turn                     TestProgress
//	a leader that stops costs one turn, then next to nothing       TestLeaderGone, TestLeaderDies
//	nobody waits for a leader with nothing to propose              TestPass
//	a leader that lies is refused, and the set goes on             TestLies
//	nothing runs before an envelope that a leader has read         TestDishonestOperatorAndEnvelopes
//	a block or message in a second encoding harms nobody           TestBlockInTwoForms, TestOneEncoding
//	block times in the future do not halt the set                  TestAgreedTimeInTheFuture
//	who signs or votes twice is found out, with evidence           TestEquivocation, TestVotesTwice
//	so is a leader that splits the set between two subblocks       TestSplitProposals
//	an operator on an old copy, or started twice, does not sign    TestOldCopy, TestStartedTwice
//	a subblock that becomes invalid does not halt the set          TestLockedOnWhatL1TookBack
//	half of the power agrees on nothing; healed, the set goes on   TestPartition
//	operators say who is missing when the quorum is lost           TestQuorumLost, TestPartition
//	a process that ends at any moment loses and doubles nothing    TestKill, TestCrashWindows, TestRestartMidSlot
//	without the records of its votes an operator does not start    TestLostVotes, TestWrongData
//	a call or a consensus that hangs or ends is reported           TestWatchdogHungCall, TestWatchdogConsensusFailure
//	two thirds change the set while it runs                        TestChanges, TestRemoved
//	a new version waits for all; a refused leader builds anew      TestAmendments, TestRefusedLeadersBuildAnew
//	a node joins from genesis or from another's data               TestJoin
//	a node comes back by a snapshot that enough power attests      TestComeBack, TestFetchAfterChanges
//	every height has a certificate, and none halts the set         TestCertificatesAcrossChanges, TestCertificatesAcrossRestarts
//	bundles and cancellations reach all operators once             TestBundles
//	a ledger proves by itself who agreed on what                   TestAudit
//	the simulation's rules for votes are the library's             TestSimulationVotesAsLibrary

func TestMain(m *testing.M) {
	if dir := os.Getenv(killedEnv); dir != "" {
		fmt.Fprintln(os.Stderr, runKilled(dir))
		os.Exit(1)
	}
	const autofile = "github.com/cometbft/cometbft/libs/autofile."
	goleak.VerifyTestMain(m,
		// CometBFT does not end the goroutines of its write-ahead log.
		goleak.IgnoreTopFunction(autofile+"OpenAutoFile.func1"), goleak.IgnoreTopFunction(autofile+"(*AutoFile).closeFileRoutine"),
		// These notice only after a sleep that they have to end.
		goleak.IgnoreAnyFunction("github.com/cometbft/cometbft/blocksync.(*BlockPool).makeRequestersRoutine"),
		goleak.IgnoreAnyFunction("github.com/cometbft/cometbft/consensus.(*Reactor).queryMaj23Routine"),
		// It ends by itself, some time after its database.
		goleak.IgnoreTopFunction("github.com/syndtr/goleveldb/leveldb.(*DB).mpoolDrain"))
}

// never is a timeout that no test outlives.
const never = time.Hour

// operator is one node of a cluster, also over restarts.
type operator struct {
	*cluster
	name    string
	dir     string
	key     *ecdsa.PrivateKey
	keys    Keys
	addr    string // the address it listens on
	peers   []string
	ledger  *memLedger
	prepare func(*fakeMachine, *Config)         // called at each start
	wrap    func(*fakeMachine) rotation.Machine // may be nil

	machine  *fakeMachine
	rotation *Rotation
	fatal    chan error
}

func (o *operator) address() common.Address { return crypto.PubkeyToAddress(o.key.PublicKey) }

func (o *operator) member(power uint64) operators.Operator {
	return operators.Operator{Name: o.name, Address: o.address(), ConsensusKey: o.keys.ConsensusKey, Power: power}
}

// cluster is a set of operators in this process.
type cluster struct {
	t        *testing.T
	genesis  *operators.Genesis
	pace     *pacer
	perSlot  uint64
	ops      []*operator
	link     func(from, to *operator) string // returns the address at which from reaches to
	timeouts Timeouts                        // unless an operator prepares others
}

// newCluster makes n operators with their keys and files. The first members of them are in the set.
func newCluster(t *testing.T, n, members int, options ...func(*cluster)) *cluster {
	c := &cluster{t: t, pace: &pacer{interval: 60 * time.Millisecond}, perSlot: 3, timeouts: Timeouts{Call: never}, link: func(_, to *operator) string { return to.addr }}
	c.genesis = &operators.Genesis{Set: "test-set", Time: time.Now().Add(-time.Second).UTC(), Chains: []sequence.ChainID{901, 902}}
	for _, o := range options {
		o(c)
	}
	addresses := freeAddresses(t, n)
	for i := range n {
		o := &operator{cluster: c, name: fmt.Sprintf("op%d", i), dir: t.TempDir(), addr: addresses[i], ledger: &memLedger{}}
		o.key, _ = crypto.GenerateKey()
		var err error
		o.keys, err = InitKeys(o.dir)
		require.NoError(t, err)
		c.ops = append(c.ops, o)
		if i < members {
			c.genesis.Operators = append(c.genesis.Operators, o.member(10))
		}
	}
	for _, o := range c.ops {
		for _, p := range c.ops {
			if p != o {
				o.peers = append(o.peers, p.keys.NodeID+"@"+c.link(o, p))
			}
		}
	}
	return c
}

const leisure = 250 * time.Millisecond

// leisurely saves work in a test that waits for restarts or timeouts.
func leisurely(c *cluster) { c.pace.interval = leisure }

// steady has operators wait for a leader however slow the host is. Only a leader that passes, lies or is gone loses its turn.
func steady(c *cluster) { c.timeouts.Propose = never }

// stopAfter keeps leaders from proposing above a height. 0 lets them go on.
func (c *cluster) stopAfter(height int) { c.pace.last.Store(int64(height)) }

// slowDown makes a running cluster leisurely, from a height for which no operator waits yet.
func (c *cluster) slowDown() {
	c.pace.slow.Store(&paceChange{height: c.top() + 3, due: time.Now().Add(leisure)})
}

// freeAddresses returns addresses that stay free until operators listen on them.
func freeAddresses(t *testing.T, n int) (out []string) {
	for range n {
		port, err := freeport.Reserve()
		require.NoError(t, err)
		out = append(out, fmt.Sprintf("127.0.0.1:%d", port))
	}
	return out
}

// start opens and starts an operator's rotation.
func (o *operator) start() {
	o.t.Helper()
	o.open()
	require.NoError(o.t, o.rotation.Start(context.Background()))
}

func (o *operator) open() {
	o.t.Helper()
	require.NoError(o.t, o.tryOpen())
	o.t.Cleanup(o.stop)
}

func (o *operator) tryOpen() error {
	o.machine = newFakeMachine(o.name, o.address(), o.perSlot, o.pace, o.ledger)
	o.fatal = make(chan error, 1)
	fatal := o.fatal
	cfg := Config{
		Dir: o.dir, Genesis: o.genesis, OperatorKey: o.key, Listen: o.addr, Peers: o.peers,
		Fatal: func(err error) { fatal <- err }, Log: testflags.Log(o.t).With("node", o.name),
		Timeouts: o.timeouts,
	}
	machine := o.machine
	cfg.OnParams = func(p protocol.Params) { machine.params.Store(&p) }
	if o.prepare != nil {
		o.prepare(o.machine, &cfg)
	}
	cfg.Timeouts = paced(cfg)
	var m rotation.Machine = o.machine
	if o.wrap != nil {
		m = o.wrap(o.machine)
	}
	r, err := New(cfg, m)
	if err == nil {
		o.rotation = r
	}
	return err
}

// paced returns the timeouts of a configuration at the pace of the tests.
func paced(cfg Config) Timeouts {
	cfg.setDefaults()
	t := cfg.Timeouts
	for _, d := range []*time.Duration{&t.Propose, &t.Vote, &t.Short, &t.Margin} {
		*d = pace.Of(*d)
	}
	return t
}

// stop stops an operator's rotation, unless it is stopped already.
func (o *operator) stop() {
	if o.rotation == nil {
		return
	}
	require.NoError(o.t, o.rotation.Stop(wait.Context(o.t)))
	o.rotation = nil
	require.Empty(o.t, o.machine.wrong, "%s: the rotation breaks the machine's contract", o.name)
}

func (c *cluster) start() {
	c.t.Helper()
	for _, o := range c.ops {
		o.start()
	}
}

// mostHeights is more than any condition needs.
const mostHeights = 500

// wait waits until cond holds. It counts heights: time runs only since the last one, or after mostHeights.
func (c *cluster) wait(what string, cond func() bool) {
	c.t.Helper()
	last := c.pace.top.Load() + mostHeights
	for holds := false; !holds; {
		top := c.pace.top.Load()
		wait.Until(c.t, func() bool {
			holds = cond()
			return holds || top < last && c.pace.top.Load() > top
		}, "%s; %s", what, c)
	}
}

func (c *cluster) String() (text string) {
	for _, o := range c.running() {
		text += fmt.Sprintf("%s: height %d, %d peers, syncing %t. ", o.name, o.machine.height(), len(o.rotation.Status().Peers), o.rotation.Status().Syncing)
	}
	return text
}

// running returns the operators that run.
func (c *cluster) running() []*operator {
	return slices.DeleteFunc(slices.Clone(c.ops), func(o *operator) bool { return o.rotation == nil })
}

// reach waits until all running operators have committed a height.
func (c *cluster) reach(height int) {
	c.t.Helper()
	c.wait(fmt.Sprintf("height %d", height), func() bool {
		return !slices.ContainsFunc(c.running(), func(o *operator) bool { return o.machine.height() < height })
	})
}

// awaitTurns waits until each of some operators has led a height above the present top.
func (c *cluster) awaitTurns(of ...*operator) {
	c.t.Helper()
	from := c.top()
	for _, o := range of {
		c.wait("a turn of "+o.name, func() bool {
			order, _ := o.machine.history()
			return slices.ContainsFunc(order[min(from, len(order)):], func(s *sequence.Subblock) bool { return leaderOf(s) == o.address() })
		})
	}
}

// advance waits until all running operators are n heights above the top, and returns that height.
func (c *cluster) advance(n int) int {
	c.t.Helper()
	to := c.top() + n
	c.reach(to)
	return to
}

// top returns the highest height that a running operator has committed.
func (c *cluster) top() int {
	top := 0
	for _, o := range c.running() {
		top = max(top, o.machine.height())
	}
	return top
}

// same checks that all operators have the same subblock at each height, in their machines and in
// their ledgers, and that each ledger proves who agreed on what.
func (c *cluster) same() {
	c.t.Helper()
	var ledgers []*memLedger // copied before the machines' history, which goes on
	for _, o := range c.ops {
		ledgers = append(ledgers, o.ledger.copy())
	}
	var longest []*sequence.Subblock
	for _, o := range c.ops {
		if o.machine == nil {
			continue
		}
		order, _ := o.machine.history()
		for i := range min(len(order), len(longest)) {
			require.Equal(c.t, longest[i].Hash(), order[i].Hash(), "%s at height %d", o.name, i+1)
		}
		if len(order) > len(longest) {
			longest = order
		}
	}
	for k, o := range c.ops {
		h := 0
		for i, slot := range ledgers[k].slots {
			require.Len(c.t, slot, int(c.perSlot), "%s: slot %d", o.name, i)
			for _, s := range slot {
				require.Equal(c.t, longest[h].Hash(), s.Hash(), "%s: ledger at height %d", o.name, h+1)
				h++
			}
		}
		c.audit(o.name, ledgers[k])
	}
}

// audit checks a ledger from its first slot on.
func (c *cluster) audit(name string, led *memLedger) {
	c.t.Helper()
	a := NewAuditor(c.genesis)
	params := operators.NewSet(c.genesis).Params()
	for i, slot := range led.slots {
		heights, err := a.Slot(slot, led.agreed[i])
		require.NoError(c.t, err)
		for j, h := range heights {
			require.Empty(c.t, h.Wrong, "%s: height %d", name, h.Height)
			require.Empty(c.t, h.Unproven, "%s: height %d", name, h.Height)
			require.Equal(c.t, i*len(slot)+j+1, int(h.Height))
			require.Equal(c.t, leaderOf(slot[j]), h.Leader)
			require.Equal(c.t, params, h.Params)
			require.Greater(c.t, 3*h.Voted, 2*h.Power)
		}
		after, err := DecodeAgreement(led.agreed[i])
		require.NoError(c.t, err)
		if params != after.Set.Params() || i == 1 { // as the first slot of a ledger, it shows its parameters unless it changes them
			heights, err = NewAuditor(nil).Slot(slot, led.agreed[i])
			require.NoError(c.t, err)
			if params != after.Set.Params() {
				params = protocol.Params{}
			}
			require.Equal(c.t, params, heights[0].Params)
		}
		params = after.Set.Params()
	}
}

func (c *cluster) byAddress(a common.Address) *operator {
	c.t.Helper()
	for _, o := range c.ops {
		if o.address() == a {
			return o
		}
	}
	c.t.Fatalf("no operator %s", a)
	return nil
}

// row returns what the operator's node does with a kind of gossip.
func (o *operator) row(kind gossip.Kind) gossip.Row {
	rows := o.rotation.app.rows()
	return rows[slices.IndexFunc(rows, func(r gossip.Row) bool { return r.Kind == kind })]
}

func (o *operator) handle(kind gossip.Kind, data []byte) error { return o.row(kind).Handle(nil, data) }

func (o *operator) consensusKey() cmtcrypto.PrivKey {
	_, key, err := signing.LoadKeys(o.dir, signing.Protection{})
	require.NoError(o.t, err)
	return key.Key.PrivKey
}
