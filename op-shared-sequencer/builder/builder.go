// Package builder has the kinds of work in a slot: fills from the engines' pools, relays and bundles. For each kind it
// has how a leader puts it into the open blocks ([Builder]), how operators check it ([Review]), and who learns its outcome
// ([Agreed]). kinds.go lists them.
package builder

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Block is the open block of one chain.
type Block struct {
	Chain   sequence.ChainID
	Session engine.Session
	// NoTxPool says that the block takes no user transactions and no cross-chain work.
	NoTxPool bool
	// L1Origin must be the same for all blocks of a bundle: an L1 reorg takes blocks with the same
	// origin back together, and so the bundle is on all its chains or on none.
	L1Origin eth.BlockID
	// FeeRecipient gets the priority fees.
	FeeRecipient common.Address
	// Public has the chain's public transactions. nil: bundles can only follow what is in the block.
	Public Public
	// AtRisk says why the block may be lost while those of other chains stay, nil if it is not in danger. Then nothing
	// makes them depend on it.
	AtRisk error
	// Synchronous says that the chain has opted in to synchronous calls.
	Synchronous bool
	// Stretch lets the last bundle of the share end beyond it. It is set for every second block.
	Stretch bool
}

// Checker is the executor's view of the slot under construction.
type Checker interface {
	// Apply checks the messages that txs executed, and indexes their logs. After an
	// error nothing of the call is indexed.
	Apply(chain sequence.ChainID, txs []executor.Tx) error
	Mark() executor.Mark
	Rollback(executor.Mark) error
}

// Bundles has the waiting bundles.
type Bundles interface {
	// Pending returns the bundles that may be executed in the slot, in the order to try them.
	Pending(slot sequence.Slot) []*bundlepool.Entry
	// Reserved returns the transactions that may run only inside their bundle, for the chain's block in
	// the slot.
	Reserved(chain sequence.ChainID, slot sequence.Slot) []common.Hash
	// Get returns a bundle in any state.
	Get(hash common.Hash) (*bundlepool.Entry, bool)
	// Changed returns a channel that is closed when a bundle becomes pending.
	Changed() <-chan struct{}
}

// Relayer signs the transactions of relay steps.
type Relayer interface {
	Address() common.Address
	Transaction(dest sequence.ChainID, header engine.Header, nonce uint64, src sequence.ChainID, slot sequence.Slot, log *types.Log) ([]byte, error)
}

// ChainError says that the open block of a chain cannot be completed any more.
type ChainError struct {
	Chain sequence.ChainID
	Err   error
}

func (e *ChainError) Error() string { return fmt.Sprintf("chain %s: %v", e.Chain, e.Err) }
func (e *ChainError) Unwrap() error { return e.Err }

// Config has what a builder works with.
type Config struct {
	Bundles Bundles
	// Relayer signs relays of the messages that Relays allows. Without one there are no relays.
	Relayer Relayer
	Relays  relay.Policy
	// Backlog has the messages of earlier slots, and learns when the relayer cannot pay. nil: an empty one.
	Backlog *backlog.Backlog
	// Stands returns a chain's block, up to which open blocks may execute its messages; false if they may execute none. nil: all.
	Stands  func(ctx context.Context, chain sequence.ChainID, open []*Block) (block uint64, ok bool)
	Refunds refund.Policy
	// Fills is the order in which fills take transactions from the pools.
	Fills engine.Order
	// BundleOrder is the order of bundles. Empty: Arrival.
	BundleOrder BundleOrder
	// Share is as in Ordering. Zero: half.
	Share uint64
	// Credit decides whose bundles are tried while many fail. nil: all are.
	Credit *credit.Book
	// Failsafe: while it returns true, nothing is included that executes messages.
	Failsafe func() bool
	Clock    clock.Clock
	Metrics  Metrics
	Log      log.Logger
}

// Builder makes the order of slots.
type Builder struct {
	Config
	spent      *spending
	allowance  credit.Allowance
	lastRelays time.Duration         // that the last subblock has spent on them
	starved    int                   // see maxStarved
	bills      map[common.Hash]*bill // of bundles that have run, and lacked room or a chain
}

// Metrics counts what is left out. Its methods must not block.
type Metrics interface {
	// MessageRefused reports that a transaction that executes a message was left out, at one of Place….
	MessageRefused(place string, chain sequence.ChainID, rule executor.Rule)
	// BundlesPassedOver reports how many waiting bundles were not tried in a slot, for one of the reasons
	// Passed….
	BundlesPassedOver(reason string, n int)
	// PoolBehind reports that a block has no plain transactions, because the engine's pool has not reached
	// the parent block yet.
	PoolBehind(chain sequence.ChainID)
	// RelayerBalance reports the relayer's balance on a chain, in wei, before it pays for a relay.
	RelayerBalance(chain sequence.ChainID, wei *big.Int)
}

// Places where messages are refused.
const (
	PlaceFill   = "fill"   // a transaction of an engine's pool
	PlaceBundle = "bundle" // a transaction of a bundle, which then fails
	PlaceRelay  = "relay"  // a relay of a plain transaction's message
)

// Reasons why a bundle is not tried in a slot.
const (
	PassedFailsafe   = "failsafe"   // it executes messages
	PassedChains     = "chains"     // one of its chains has no block in the slot, or one with another L1 origin
	PassedTime       = "time"       // there was no time left
	PassedSize       = "size"       // the subblock had no room left for its chains
	PassedRoom       = "room"       // a block had no room left for it, or an earlier bundle of its sender waits
	PassedUnreadable = "unreadable" // its transactions in earlier blocks could not be read
	PassedDoubt      = "doubt"      // slots with it were not agreed on
	PassedFollows    = "follows"    // the transaction that it follows has not come
	PassedCredit     = "credit"     // too many bundles have failed, and its senders' credit does not cover its gas
	PassedRelays     = "relays"     // the budget for relays is used up, and its priority fees pay for none
)

// New makes a builder. Only one call of Build may run at a time.
func New(cfg Config) *Builder {
	if cfg.Backlog == nil {
		cfg.Backlog = backlog.New(backlog.Config{})
	}
	return &Builder{Config: cfg, bills: map[common.Hash]*bill{}}
}

// Task is what a builder does in a slot.
type Task struct {
	// SyncChains have opted in to synchronous calls, with or without a block in this slot.
	SyncChains []sequence.ChainID

	Slot   sequence.Slot
	Blocks []*Block // the open blocks, ascending by chain
	Check  Checker
	Times  Times
	// Pressed says that the proposal would come too late if the order took so much longer. May be nil.
	Pressed func(rest time.Duration) bool
	// Ahead are bundles that are in the blocks already, and are not tried: they may still wait in the pool, because
	// they are not agreed on yet.
	Ahead []common.Hash
	// Ending says that a subblock which is not agreed on yet may end a bundle, which is then not tried. May be nil.
	Ending func(bundle common.Hash) bool
	// Cost is that of the conditions which the subblock has already.
	Cost int
	// Skip are transactions and bundles to leave out for now.
	Skip []common.Hash
	// Surviving returns the transactions of a pending bundle that are in agreed blocks already. There are some if the
	// bundle was executed before, and only some of its blocks were replaced.
	Surviving func(ctx context.Context, bundle common.Hash) ([]Kept, error)
	// Contents returns what the blocks have from earlier subblocks. nil: nothing.
	Contents func() *sequence.Contents
	// Earlier are the steps that the blocks have already.
	Earlier []sequence.Step
	// Budget is how much may be added, as Times is for how long. nil: that of an operator's first subblock.
	Budget *budget.Budget
	// Version is the protocol's. Zero: 1.
	Version uint64
	// Ordering is what the set has agreed on. nil: that of the Config.
	Ordering *Ordering
}

// Ordering says who gets room first.
type Ordering struct {
	Fills   engine.Order
	Bundles BundleOrder
	// Share is the part of a block, in percent, in which bundles and relays go before plain transactions.
	Share uint64
}

// Order is the result of a build.
type Order struct {
	Steps   []sequence.Step
	Results [][]engine.TxResult // of each step's transactions
	Bundles []Tried
	Waiting []Tried       // bundles that were not tried, with a reason for their senders
	Fill    time.Duration // spent on plain transactions
	Bundled time.Duration // spent on bundles
	Relayed Relayed       // messages of plain transactions
	Relays  time.Duration // spent on relays
	// Times of the fills and of the first and last bundle; zero if there was none.
	FillBegan, BundlesBegan, BundlesEnded time.Time
	Fills                                 []Filled // ascending by chain
}

// Filled says when a chain's engine took transactions from its pool.
type Filled struct {
	Chain      sequence.ChainID
	Start, End time.Time
}

// Executed says whether a bundle was executed.
func (o *Order) Executed() bool {
	return slices.ContainsFunc(o.Bundles, func(t Tried) bool { return t.Outcome.Kind == bundlepool.Execute })
}

// Tried is a bundle that was tried in the slot.
type Tried struct {
	Hash    common.Hash
	Outcome *bundlepool.Outcome
}

// run is the construction of one slot.
type run struct {
	*Builder
	Task
	timing
	blocks map[sequence.ChainID]*Block // those that take user transactions
	list   []*Block                    // the same, ascending by chain
	kind   sequence.StepKind           // that is being built

	inBlocks map[common.Hash]bool                  // bundles that are in the blocks already
	tried    map[common.Hash]bool                  // bundles
	outcomes map[common.Hash]*bundlepool.Outcome   // of those that have run
	carried  map[common.Hash]bundlepool.ItemResult // intents that the order has executed
	names    map[bundlepool.Name]bool              // of bundles that were executed
	cost     int                                   // of the conditions of bundles that were executed
	sent     []relay.Log                           // messages that may still be relayed
	relaying relaying
	queue    queue
	books    books
	served   map[sequence.ChainID]bool // chains whose fills have taken all that they could
	// What bundles follow: when the chains were asked for it, and what they have; what the blocks have, with so many steps
	// of the order.
	sought   map[followed]time.Time
	found    map[followed]engine.Found
	contents *sequence.Contents
	counted  int
	passed   passed
	order    Order
}

// passed counts the bundles that were not tried, by the reason.
type passed struct{ chains, failsafe, late, size, unreadable, doubt, follows, credit, relays int }

// Build puts transactions into the open blocks until the cut, and returns their order. Bundles run as they
// arrive. At the fill time, all blocks take plain transactions in parallel, so that no chain's plain traffic
// waits for bundles. After an error the slot cannot be built on these blocks. A *ChainError names the chain to
// blame.
func (b *Builder) Build(ctx context.Context, task Task) (*Order, error) {
	r := &run{
		Builder: b, Task: task, cost: task.Cost, blocks: map[sequence.ChainID]*Block{},
		inBlocks: map[common.Hash]bool{}, tried: map[common.Hash]bool{}, names: map[bundlepool.Name]bool{},
		sought: map[followed]time.Time{}, found: map[followed]engine.Found{}, served: map[sequence.ChainID]bool{},
		outcomes: map[common.Hash]*bundlepool.Outcome{}, carried: map[common.Hash]bundlepool.ItemResult{},
	}
	r.Ordering = b.ordering(&task)
	defer func() { b.lastRelays = r.order.Relays }()
	r.openQueue()
	r.forgetBills()
	for _, bl := range task.Blocks {
		if !bl.NoTxPool {
			r.blocks[bl.Chain] = bl
			r.list = append(r.list, bl)
		}
	}
	if r.Budget == nil {
		r.Budget = budget.NewPacer(budget.Protocol, len(r.list)).Budget(&sequence.Subblock{Slot: r.Slot}, len(r.list), 0)
	}
	now := b.Clock.Now()
	b.allowance.Refill(now, max(task.Times.Cut.Sub(now), task.Times.MinFill))
	for _, hash := range task.Ahead {
		r.inBlocks[hash] = true
		if e, ok := b.Bundles.Get(hash); ok {
			r.recordExecuted(e)
		}
	}
	for place := sequence.BeforeFills; place <= sequence.AfterFills; place++ {
		for k, work := range slices.Backward(kinds[:]) { // bundles wait out their place's time, so newer kinds go first
			r.kind = sequence.StepKind(k)
			if at, ok := r.kind.PlaceFrom(place); !ok || at != place {
				continue
			}
			if err := work.build(ctx, r, place); err != nil {
				return nil, err
			}
		}
	}
	r.order.Waiting = append(r.order.Waiting, r.queue.waiting...)
	for reason, n := range map[string]int{
		PassedChains: r.passed.chains, PassedFailsafe: r.passed.failsafe, PassedTime: r.passed.late, PassedUnreadable: r.passed.unreadable,
		PassedDoubt: r.passed.doubt, PassedFollows: r.passed.follows, PassedSize: r.passed.size, PassedCredit: r.passed.credit, PassedRelays: r.passed.relays,
		PassedRoom: len(r.queue.waiting),
	} {
		if n > 0 {
			b.Metrics.BundlesPassedOver(reason, n)
		}
	}
	return &r.order, ctx.Err()
}

func (b *Builder) ordering(t *Task) *Ordering {
	return cmp.Or(t.Ordering, &Ordering{Fills: b.Fills, Bundles: b.BundleOrder, Share: cmp.Or(b.Share, protocol.DefaultBundleShare)})
}

// add adds steps at the end of the order, with the results of each.
func (r *run) add(results [][]engine.TxResult, steps ...sequence.Step) {
	r.place(results, steps...)
	r.Budget.Spend(steps...)
}

// place is add for steps that the budget has counted.
func (r *run) place(results [][]engine.TxResult, steps ...sequence.Step) {
	sequence.SetKind(steps, r.kind, r.Version)
	r.order.Steps = append(r.order.Steps, steps...)
	r.order.Results = append(r.order.Results, results...)
	noteCarried(r.carried, steps, results)
}
