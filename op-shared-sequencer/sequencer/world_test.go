package sequencer

// The world that the sequencer is tested in: one operator's process. Most of it is what runs in production:
// ledger, history, executor, bundle pool, relayer and solo rotation, and upstream's engine controller,
// attributes builder, origin selector, gossiper and event system. Fakes are the engines (enginefake), L1
// (l1chain_test.go), and op-node's event loop (driver_test.go). Time is a synctest bubble's.

import (
	"context"
	"crypto/ecdsa"
	"fmt"
	"maps"
	"math/big"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/log"
	"github.com/stretchr/testify/require"

	"github.com/ethereum-optimism/optimism/op-core/forks"
	"github.com/ethereum-optimism/optimism/op-core/interop/depset"
	"github.com/ethereum-optimism/optimism/op-node/rollup"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/testkit/bubble"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/contradiction"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor/history"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation/solo"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/slots"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

type chainID = sequence.ChainID

const (
	chainA, chainB = chainID(901), chainID(902)
	l1BlockTime    = 6 // seconds
	l1Start        = 100
)

var bg = context.Background()

// accounts have ether on every chain: 0…7 send bundles, 8 plain transactions, 9 relays,
// and the others are the chaos test's.
var accounts = func() []*ecdsa.PrivateKey {
	var out []*ecdsa.PrivateKey
	for i := range 300 {
		key, err := crypto.ToECDSA(crypto.Keccak256(fmt.Appendf(nil, "account %d", i)))
		if err != nil {
			panic(err)
		}
		out = append(out, key)
	}
	return out
}()

// world is one operator's process with its engines.
type world struct {
	maxBatchDelay float64
	relays        relay.Policy
	maxRecent     int  // of the bundle pool
	unchecked     bool // agreed slots are neither checked nor kept

	t       *testing.T
	log     log.Logger
	dir     string
	cfg     Config
	genesis uint64 // time of it
	l1      *l1Chain
	chains  []*testChain
	deps    depset.DependencySet
	// external are the chains that others sequence, and whose messages this operator executes.
	external []executor.ChainConfig

	// Of the process; anew after a restart.
	ledger   *checkedLedger
	journal  *contradiction.Journal
	history  *history.History
	pool     *bundlepool.Pool
	exec     *executor.Executor
	seq      *Sequencer
	troubles *trouble.Book
	lane     *lane.Lane

	operator, operators int // for encrypted bundles, which are off without operators

	rotation func(m rotation.Machine) (rotation.Rotation, error) // nil: solo
	balances bool                                                // the listener receives them
	engineOf func(c *testChain) engine.Engine                    // nil: the chain's own

	cleanup []func() // before the last stop

	mu        sync.Mutex
	reports   []slots.Report
	failed    []error
	committed []slots.Committed // as the listener received them
	agreed    []*ledger.Record
	onDisk    func(what string) // before each write; set before the start
	onSeal    func()            // after each slot
	fatal     []error
	observer  slots.Observer // receives the reports too, if it is not nil
	metrics   Metrics
	// saveErr and appendErr are the errors of saving bundles and of writing to the ledger.
	saveErr, appendErr error

	rechecks bool // reconcilers also wake by themselves, as in production
}

// testChain is a rollup, its engine, and its virtual node if one runs.
type testChain struct {
	w         *world
	id        chainID
	engine    *enginefake.Engine
	rollup    *rollup.Config
	view      *l1View
	authority *authority // nil: no supernode
	node      *driverNode
	plain     uint64 // nonce of the next plain transaction
	hung      bool   // its engine did: sessions that it should have discarded expire there
	refused   []byte // a transaction that its client finds invalid

	mu        sync.Mutex
	gossip    []eth.BlockID
	delivered deliveries
	deriving  engine.Session // in which derivation builds
	replaces  bool           // see mayReplace
	// onL1 are the blocks up to the last that derivation made, by number: it makes them
	// again when they are lost.
	onL1 []*eth.ExecutionPayloadEnvelope
}

// inWorld runs a test in a world of two chains with 1 s blocks.
func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	t.Helper()
	t.Parallel()
	dir := t.TempDir()
	bubble.Test(t, func(t *testing.T) {
		w := newWorld(t, dir)
		defer w.finish()
		test(t, w)
	})
}

// finish ends the process after a test, also if the test has failed.
func (w *world) finish() {
	for _, f := range w.cleanup {
		f()
	}
	for _, c := range w.chains {
		c.engine.SetHook(nil)
	}
	w.stop()
}

// addresses of the accounts.
var addresses = func() (out []common.Address) {
	for _, k := range accounts {
		out = append(out, crypto.PubkeyToAddress(k.PublicKey))
	}
	return out
}()

func newWorld(t *testing.T, dir string) *world {
	return newWorldOf(t, dir, []chainID{chainA, chainB}, 0)
}

// newWorldOf has chains whose engines begin with a block of some number.
func newWorldOf(t *testing.T, dir string, ids []chainID, first uint64) *world {
	w := &world{t: t, log: testflags.Log(t), dir: dir, cfg: DefaultConfig(), genesis: uint64(time.Now().Unix())}
	w.l1 = newL1Chain(w.genesis)
	deps := map[eth.ChainID]*depset.StaticConfigDependency{}
	for _, id := range ids {
		e := enginefake.NewAt(id, first, w.genesis, addresses...)
		cfg := &rollup.Config{
			Genesis: rollup.Genesis{
				L1: w.l1.at(l1Start).ID(), L2: e.Genesis().ID(), L2Time: w.genesis,
				SystemConfig: eth.SystemConfig{BatcherAddr: common.Address{1}, GasLimit: 30_000_000, EIP1559Params: eth.Bytes8{0, 0, 0, 250, 0, 0, 0, 6}},
			},
			BlockTime: 1, MaxSequencerDrift: 600, SeqWindowSize: 3600, ChannelTimeoutBedrock: 300,
			L1ChainID: big.NewInt(900), L2ChainID: id.ID().ToBig(),
		}
		cfg.ActivateAtGenesis(forks.Lagoon)
		w.chains = append(w.chains, &testChain{w: w, id: id, engine: e, rollup: cfg, view: &l1View{l1: w.l1}})
		deps[id.ID()] = &depset.StaticConfigDependency{}
	}
	var err error
	w.deps, err = depset.NewStaticConfigDependencySet(deps)
	require.NoError(t, err)
	return w
}

func (w *world) a() *testChain { return w.chains[0] }
func (w *world) b() *testChain { return w.chains[1] }

// start starts the process: the sequencer, then the virtual nodes.
func (w *world) start() {
	w.startSequencer()
	for _, c := range w.chains {
		c.startNode()
	}
}

func (w *world) startSequencer() {
	logger := w.log
	log, err := ledger.Open(filepath.Join(w.dir, "ledger"), logger, ledger.WithSummaries())
	require.NoError(w.t, err)
	w.ledger = &checkedLedger{Ledger: log, w: w}
	w.journal, err = contradiction.Open(w.dir, log.Slots, time.Now)
	require.NoError(w.t, err)
	hcfg := history.Config{Dir: filepath.Join(w.dir, "messages"), MessageExpiry: w.deps.MessageExpiryWindow(), Log: logger}
	configs := map[chainID]chains.Config{}
	for _, c := range w.chains {
		hcfg.Chains = append(hcfg.Chains, executor.ChainConfig{
			ID: c.id, BlockTime: c.rollup.BlockTime, InteropTime: c.rollup.LagoonTime, Genesis: c.rollup.Genesis.L2, GenesisTime: w.genesis,
		})
		configs[c.id] = chains.Config{Engine: c.engine, Rollup: c.rollup, AgreedOnly: w.rotation != nil, Contradictions: w.journal, MaxBatchDelay: w.maxBatchDelay}
		if w.engineOf != nil {
			configs[c.id] = chains.Config{Engine: w.engineOf(c), Rollup: c.rollup}
		}
	}
	own := hcfg.Chains
	hcfg.Chains = slices.Concat(own, w.external)
	seedHistory(w.t, hcfg)
	w.history, err = history.Open(hcfg)
	require.NoError(w.t, err)
	w.exec, err = executor.New(executor.Config{DependencySet: w.deps, Chains: own, External: w.external, History: w.history})
	require.NoError(w.t, err)
	limits := bundlepool.DefaultConfig(slices.Sorted(maps.Keys(configs))...)
	limits.MaxRecent = w.maxRecent
	w.pool = bundlepool.New(limits, logger)
	require.NoError(w.t, w.pool.Load(filepath.Join(w.dir, "bundles")))
	relayer, err := relay.New(accounts[9], relay.Config{Gas: 100_000})
	require.NoError(w.t, err)
	laneRelayer, err := relay.New(accounts[9], relay.Config{Gas: envelope.RelayGas})
	require.NoError(w.t, err)
	atRisk := func(id chainID) error { return w.seq.attendance.Chain(id).Overdue() }
	w.lane = lane.New(lane.Config{Key: accounts[w.operator], Enabled: w.operators > 0, Chains: []chainID{chainA, chainB}, Bundles: w.pool, AtRisk: atRisk, Log: logger})
	var members []keygen.Member
	for _, a := range addresses[:w.operators] {
		members = append(members, keygen.Member{Address: a, Power: 1})
	}
	w.lane.SetOperators(members)
	w.troubles = trouble.NewBook(time.Now)
	w.seq, err = New(w.cfg, Deps{
		Troubles: w.troubles, Lane: w.lane, LaneRelayer: laneRelayer,
		Relays: w.relays, RelayDir: filepath.Join(w.dir, "relays"), MessageExpiry: w.deps.MessageExpiryWindow(),
		Log: logger, Clock: clock.SystemClock, Chains: configs, Executor: w.exec, Dependencies: w.exec, History: w.history, Ledger: w.ledger,
		Bundles: w.pool, Relayer: relayer, Observer: w, Listener: w, Balances: w.balances, Metrics: w.metrics, SaveBundles: w.saveBundles, L1: "l1.example:8545",
		Fatal: func(err error) { w.set(func() { w.fatal = append(w.fatal, err) }) },
	})
	require.NoError(w.t, err)
	w.exec.SetAtRisk(w.seq.AtRisk)
	if !w.rechecks {
		w.seq.recheck = time.Hour // so that reconcilers only work when something wakes them
	}
	r, err := w.makeRotation(w.seq)
	require.NoError(w.t, err)
	require.NoError(w.t, w.seq.Start(bg, r))
}

func (w *world) makeRotation(m rotation.Machine) (rotation.Rotation, error) {
	if w.rotation != nil {
		return w.rotation(m)
	}
	return solo.New(m, clock.SystemClock, w.log), nil
}

// stop ends the process in the order that the service does.
func (w *world) stop() {
	if w.seq != nil {
		w.end()
		require.NoError(w.t, w.pool.Save(filepath.Join(w.dir, "bundles")))
	}
	w.seq = nil
}

// crash ends the process without saving what it has in memory.
func (w *world) crash() {
	w.end()
	w.seq = nil
}

func (w *world) end() {
	require.NoError(w.t, w.seq.Stop(bg))
	for _, c := range w.chains {
		c.stopNode()
		if !c.hung {
			require.Zero(w.t, c.engine.Sessions(), "chain %s: open sessions are left", c.id)
		}
	}
	require.NoError(w.t, w.history.Close())
	require.NoError(w.t, w.ledger.Close())
}

func (w *world) SubblockCommitted(c slots.Committed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.committed = append(w.committed, c)
}

func (w *world) SlotSealed(r slots.Report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reports = append(w.reports, r)
	if w.observer != nil {
		w.observer.SlotSealed(r)
	}
	if w.onSeal != nil {
		w.onSeal()
	}
}

func (w *world) SlotFailed(_ sequence.Slot, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failed = append(w.failed, err)
}

func (w *world) set(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) saveBundles() error {
	if w.onDisk != nil {
		w.onDisk("bundles")
	}
	w.mu.Lock()
	err := w.saveErr
	w.mu.Unlock()
	if err != nil {
		return err
	}
	return w.pool.Save(filepath.Join(w.dir, "bundles"))
}

// sealed are the reports of the slots from one on.
func (w *world) sealed(from sequence.Slot) (out []slots.Report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.reports {
		if r.Slot >= from {
			out = append(out, r)
		}
	}
	return out
}

// run lets some time pass.
func (w *world) run(d time.Duration) { time.Sleep(d); synctest.Wait() }

// runTo lets time pass until some time after the begin of the next second.
func (w *world) runTo(part time.Duration) {
	w.run(time.Until(time.Now().Truncate(time.Second).Add(time.Second + part)))
}

func (w *world) now() sequence.Slot { return sequence.Slot(time.Now().Unix()) }

// lockstep checks that the chains have heads in the same slot, which is the present one or the next.
func (w *world) lockstep() {
	w.t.Helper()
	a, b := w.a().head(), w.b().head()
	require.Equal(w.t, a.Time, b.Time, "heads %s and %s; %v; %v", a, b, w.seq.Status(), w.failures())
	require.GreaterOrEqual(w.t, a.Time, uint64(w.now()), "late; %v; %v", w.seq.Status(), w.failures())
	require.LessOrEqual(w.t, a.Time, uint64(w.now())+1)
}

// failures are the newest reasons why slots failed.
func (w *world) failures() []error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.failed[max(0, len(w.failed)-5):]
}

// bundle sends a bundle.
func (w *world) bundle(expiry sequence.Slot, items ...sequence.BundleItem) common.Hash {
	w.t.Helper()
	h, err := w.pool.Add(&sequence.Bundle{Items: items, Expiry: expiry})
	require.NoError(w.t, err)
	return h
}

func (w *world) status(h common.Hash) bundlepool.Status {
	w.t.Helper()
	st, err := w.lane.Status(h)
	require.NoError(w.t, err)
	return st
}

// mayReplace notes that the test replaces agreed blocks without an L1 reorg.
func (c *testChain) mayReplace() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.replaces = true
}

// head is the head of the chain's driver.
func (c *testChain) head() eth.L2BlockRef { return c.node.ec.UnsafeL2HeadSeen() }

// ref is a block of the chain below the driver's head.
func (c *testChain) ref(number uint64) eth.L2BlockRef {
	c.w.t.Helper()
	for hash := c.head().Hash; ; {
		r, err := execEngine{c}.L2BlockRefByHash(bg, hash)
		require.NoError(c.w.t, err)
		if r.Number == number {
			return r
		}
		hash = r.ParentHash
	}
}

// includes says in which block of the driver's chain a transaction is, 0 if in none.
func (c *testChain) includes(raw []byte) uint64 {
	n, _ := c.engine.Includes(c.head().Hash, enginefake.Hash(raw))
	return n
}

// sendPlain puts plain transactions into the engine's pool.
func (c *testChain) sendPlain(n int) {
	for range n {
		c.engine.AddToPool(enginefake.Tx(accounts[8], c.id, c.plain, enginefake.Log("plain")))
		c.plain++
	}
}

func item(c *testChain, raw []byte) sequence.BundleItem {
	return sequence.BundleItem{Chain: c.id, Transaction: raw}
}

func relayOn(c *testChain) sequence.BundleItem { return sequence.BundleItem{Chain: c.id} }

var _ slots.Observer = (*world)(nil)
