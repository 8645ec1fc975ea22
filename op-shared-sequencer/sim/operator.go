package sim

import (
	"context"
	"fmt"
	"math/rand"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/participant"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequencer"
)

// operator is one operator: what is on its disks, and its process if that runs.
type operator struct {
	s     *sim
	index int
	clock *opClock
	rng   *rand.Rand // of its own lies
	lies  *liar      // nil: an honest one

	settings settings
	power    uint64                   // as a founder
	hurt     map[sequence.ChainID]int // faults of each engine that last
	stepped  int                      // steps of its clock that last

	// What outlives a crash of the process.
	engines map[sequence.ChainID]*enginefake.Engine
	ledger  *ledger.Memory
	bundles []byte
	history *history
	disk    disk

	// The process.
	up      bool
	life    int           // counts the starts and the ends of the process
	busy    time.Duration // when its last call ends
	seq     *sequencer.Sequencer
	pool    *bundlepool.Pool
	lane    *lane.Lane
	log     *ledger.Ledger
	view    *l1View
	drivers map[sequence.ChainID]*driver
	part    *participant.Participant
	c       *consensus
	drafted time.Duration  // when the draft is ready
	ticks   int            // counts them, as only the newest schedules the next
	waited  *time.Duration // for a slow client, in the call of the core in progress; nil: no slot waits
	dieAt   crashPoint     // at which it dies next
}

// crashPoint is a point in a call of the core at which the process may die.
type crashPoint int

const (
	nowhere crashPoint = iota
	beforeSync
	beforeAppend
	afterAppend
	inDelivery
	inSave
	waiting
	numCrashPoints
)

// dies is the panic that ends a call when the process dies in it.
type dies struct{ where crashPoint }

func (o *operator) mayDie(where crashPoint) {
	if o.dieAt == where {
		o.dieAt = nowhere
		panic(dies{where})
	}
}

// after does something in the operator's process after some time, if the process still runs then.
func (o *operator) after(d time.Duration, f func()) {
	o.s.schedule(o.s.now+o.clock.ahead+d, o, f)
}

// do runs an event in the operator's process, with all calls of the core in it.
func (o *operator) do(f func()) {
	defer func() {
		if o.clock.ahead > 0 {
			o.busy = o.s.now + o.clock.ahead
			o.clock.ahead = 0
		}
		switch r := recover().(type) {
		case nil:
		case dies:
			o.s.count[fmt.Sprintf("crash at point %d", r.where)]++
			o.s.trace(o, "dies within a call, at point %d", r.where)
			o.crash()
			o.s.schedule(o.s.now+o.s.between(100, 4000), nil, o.start)
		default:
			panic(r)
		}
	}()
	f()
	for _, id := range o.s.ids {
		if d := o.drivers[id]; d != nil {
			d.flush()
		}
	}
}

// start starts the process.
func (o *operator) start() {
	if o.up {
		return
	}
	o.up = true
	o.life++
	o.busy = 0
	o.drafted = 0
	if o.s.plan.faults.crashes {
		if len(o.disk.decided) > 0 && o.s.chance(5) { // it was corrupt, and was deleted
			o.s.count["ledgers lost"]++
			o.ledger = ledger.NewMemory()
		} else if o.s.plan.signsStatements() {
			o.mayRestoreSnapshot()
		}
		for _, id := range o.s.ids { // what the machine lost with the process
			if h := o.history.chains[id]; o.s.chance(30) {
				h.blocks = h.blocks[:o.s.rng.Intn(len(h.blocks)+1)]
			}
			if o.s.chance(30) {
				o.engines[id].Crash(o.s.rng.Intn(8))
			}
		}
	}
	o.drivers = map[sequence.ChainID]*driver{}
	o.s.trace(o, "starts")
	o.do(o.boot)
}

// mayRestoreSnapshot sometimes takes the ledger of an operator that is ahead. All else stays, as with `snapshot fetch`.
func (o *operator) mayRestoreSnapshot() {
	if peer := pick(o.s, o.s.ops...); len(peer.disk.decided) > len(o.disk.decided) && o.s.chance(20) {
		o.s.count["snapshots restored"]++
		o.ledger, o.disk.decided = peer.ledger.Copy(), slices.Clone(peer.disk.decided)
	}
}

func (o *operator) boot() {
	s := o.s
	fail := func(what string, err error) {
		if err != nil {
			s.fail("operator %d does not start: %s: %v", o.index, what, err)
		}
	}
	o.ledger.BeforeSync = func() { o.mayDie(beforeSync) }
	var err error
	o.log, err = ledger.Open(fmt.Sprintf("operator %d", o.index), s.log, ledger.WithMemory(o.ledger), ledger.WithRand(o.rng))
	fail("ledger", err)
	exec, err := executor.New(executor.Config{DependencySet: s.executorChains[0].DependencySet, Chains: s.executorChains, History: o.history})
	fail("executor", err)
	poolConfig := bundlepool.DefaultConfig(s.ids...)
	poolConfig.Sets, poolConfig.Credit = exec.Sets(), credit.NewBook(o.clock.Now)
	if s.plan.money.on {
		o.serveWallets(&poolConfig)
	}
	o.pool = bundlepool.New(poolConfig, s.log)
	o.pool.SetSyncChains(s.ids)
	if o.bundles != nil {
		fail("bundle pool", o.pool.Restore(o.bundles))
	}
	exec.SetFailsafe(o.settings.failsafe)
	relayer, err := relay.New(accounts()[o.index].key, relay.Config{Gas: 100_000})
	fail("relayer", err)
	laneRelayer, err := relay.New(accounts()[o.index].key, relay.Config{Gas: envelope.RelayGas})
	fail("relayer", err)
	o.lane = lane.New(lane.Config{
		Key: accounts()[o.index].key, Enabled: s.plan.lane.on, Chains: s.ids, Bundles: o.pool, Log: s.logOf(o),
		Count: func(k lane.EventKind) { s.count["envelopes "+string(k)]++ },
	})
	configs := map[sequence.ChainID]chains.Config{}
	for _, id := range s.ids {
		configs[id] = chains.Config{Engine: o.engines[id], Rollup: s.rollups[id]}
	}
	limits := s.plan.sizes.limits
	if s.without.budget {
		limits = budget.Protocol
	}
	o.seq, err = sequencer.New(o.settings.core, sequencer.Deps{
		Log: s.logOf(o), Clock: o.clock, Chains: configs, Executor: exec, Dependencies: exec, History: o.history, Ledger: dyingLedger{o.log, o},
		Bundles: o.bundlesOfCore(), Relayer: relayer, Refunds: o.settings.refunds, SaveBundles: o.save, Lane: o.lane, LaneRelayer: laneRelayer,
		Credit: poolConfig.Credit, Subsidy: o.newSubsidy(), Relays: relay.DefaultPolicy(),
		Fatal: func(err error) { s.fail("operator %d: fatal: %v", o.index, err) },
		Go:    func(f func()) { f() }, NoReconcilers: true, Limits: limits, EndHeight: agreed.EndHeight, Sets: exec.Sets(),
	})
	fail("sequencer", err)
	core := newMachine(o)
	core.RunOn(host{o})
	o.part = participant.New(participant.Config{
		Machine: core, Lane: o.lane, Governance: noGovernance{}, Self: s.voters[o.index], Log: s.logOf(o),
		Gone:     func(a common.Address) bool { return s.without.lateVotes || !s.ops[slices.Index(addresses(), a)].up },
		Followed: func(rotation.Terms) {},
		Timeout:  proposeTimeout, Now: o.clock.Now, Within: o.within,
	}, o.resume())
	o.part.Begin()
	fail("start", o.seq.Start(context.Background(), idle{}))
	o.c = newConsensus(o)
	o.replay()
	s.ask(o)
	for _, id := range s.ids {
		o.startDriver(id)
	}
	o.c.resume()
	core.tick()
	o.every(s.between(40, 60), func() { o.seq.Reconcile(context.Background()) })
	o.every(s.between(200, 260), o.c.beat)
	for _, id := range s.ids {
		o.every(s.between(300, 900), o.drivers[id].derive)
		if s.plan.discord.until > 0 {
			o.every(s.between(100, 300), o.drivers[id].applyCondition)
		}
	}
}

// every does something over and over while the process runs.
func (o *operator) every(d time.Duration, f func()) {
	o.after(d, func() {
		f()
		o.every(d, f)
	})
}

// crash ends the process, and loses what it had not synced.
func (o *operator) crash() {
	o.up = false
	o.life++
	o.dieAt = nowhere
	o.clock.ahead = 0
	o.ledger.Crash(func(n int) int { return o.s.rng.Intn(n + 1) })
	o.disk.crash(func(n int) int { return o.s.rng.Intn(n + 1) })
	o.seq, o.pool, o.log, o.c, o.drivers = nil, nil, nil, nil, nil
	o.s.trace(o, "is dead")
}

func (o *operator) save() error {
	o.mayDie(inSave)
	o.bundles = o.pool.Snapshot()
	return nil
}

// replay commits again what was decided after the ledger's end.
func (o *operator) replay() {
	decided := o.disk.decided
	for _, d := range decided[o.part.State().Height:] {
		o.s.count["heights replayed"]++
		o.commit(d)
	}
	if len(decided) > 0 {
		o.hear(decided[len(decided)-1].votes...)
	}
}

// commit gives a decided subblock to the core.
func (o *operator) commit(d *decision) {
	b := o.block(d.value)
	if b == nil {
		o.s.fail("operator %d: height %d was decided and is garbage", o.index, d.height)
	}
	decided := o.advance(d, b)
	decided.Block, decided.Round, decided.Prevotes = b, int32(d.round), o.c.prevotes
	if err := o.part.Commit(bg, &decided); err != nil {
		o.s.fail("operator %d: commit of height %d (%s): %v", o.index, d.height, describe(d.value), err)
	}
	o.share(d.height)
	o.weed(d)
	o.s.ask(o)
}

// hear gives the core precommits for the newest decision.
func (o *operator) hear(votes ...*vote) {
	heard := make([]participant.Vote, len(votes))
	for i, v := range votes {
		heard[i] = participant.Vote{From: o.s.voters[v.from], Extension: v.Extension}
	}
	o.part.Hear(heard...)
}

func (o *operator) decode(v *value) *sequence.Subblock {
	sub, err := sequence.DecodeSubblock(v.raw)
	if err != nil {
		return nil
	}
	return sub
}

// idle is the rotation that the core is given: the simulation drives it.
type idle struct{}

func (idle) Start(context.Context) error  { return nil }
func (idle) Stop(context.Context) error   { return nil }
func (idle) Schedule(int) []rotation.Turn { return nil }

// dyingLedger is the ledger. The process may die before and after its writes.
type dyingLedger struct {
	*ledger.Ledger
	o *operator
}

func (l dyingLedger) Append(ctx context.Context, r *ledger.Record) error {
	l.o.mayDie(beforeAppend)
	err := l.Ledger.Append(ctx, r)
	if err != nil {
		l.o.s.fail("operator %d: ledger: %v", l.o.index, err)
	}
	l.o.mayDie(afterAppend)
	return err
}

func (l dyingLedger) Rewind(ctx context.Context, chain sequence.ChainID, to eth.BlockID) error {
	err := l.Ledger.Rewind(ctx, chain, to)
	l.o.mayDie(afterAppend)
	return err
}
