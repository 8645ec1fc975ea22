package slots

import (
	"context"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/planner"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/doubt"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/dryrun"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/ledger"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Executor checks messages; *executor.Executor in production.
type Executor interface {
	// Begin starts a slot in which each chain builds on the given parent.
	Begin(slot sequence.Slot, parents map[sequence.ChainID]eth.BlockID) *executor.Slot
	// Commit adds the slot's blocks to the chains' histories.
	Commit(ctx context.Context, s *executor.Slot, sealed map[sequence.ChainID]eth.BlockRef) error
}

// Ledger is the synced log of agreed slots, as far as slots use it.
type Ledger interface {
	Head(chain sequence.ChainID) (head eth.BlockID, time uint64, ok bool)
	Append(ctx context.Context, r *ledger.Record) error
}

// Bundles is the pool of waiting bundles, as far as slots use it.
type Bundles interface {
	Advance(slot sequence.Slot)
	Get(hash common.Hash) (*bundlepool.Entry, bool)
	Status(hash common.Hash) (bundlepool.Status, error)
	builder.Outcomes
	Replaced(chain sequence.ChainID, from uint64) (again, undone []common.Hash)
	Settled(chain sequence.ChainID, number uint64)
	Latest(chain sequence.ChainID, number uint64)
}

// Metrics counts what goes wrong in slots. Its methods must not block.
type Metrics interface {
	// BlockDelayed: an agreed block comes to its chain later, because of one of Delay….
	BlockDelayed(chain sequence.ChainID, cause string)
}

// Causes of a delay.
const (
	DelayRun      = "run"       // the chain, or its engine, could not follow
	DelayLedger   = "ledger"    // the ledger had other blocks of the chain
	DelayHandOver = "hand_over" // engine or driver did not take it
)

// Attendance says which chains are there.
type Attendance interface {
	// Ready are the chains that can be built on, ascending.
	Ready() []chains.Position
	// GraceOver says whether a chain that is not ready has been waited for long enough.
	GraceOver(c *chains.Chain) bool
	// Chain is a chain of the configuration, nil if there is none with the ID.
	Chain(id sequence.ChainID) *chains.Chain
	// Stored notes that a slot was agreed on and stored: its chains were there.
	Stored(sl *Slot)
}

// Lineup is an Attendance that knows which chains a quorum builds together. Any other is taken to need all that are ready.
type Lineup interface {
	Attendance
	// Omitted returns a chain for whose absence a slot is refused.
	Omitted(slot sequence.Slot, group []sequence.ChainID) (sequence.ChainID, bool)
	// Together says whether chains fit into one slot.
	Together(group []sequence.ChainID) bool
	// Bare says whether this operator leads a chain without users' transactions.
	Bare(id sequence.ChainID) bool
	// Failed notes that this operator could not lead because of a chain. certain: it cannot with the same chains again.
	Failed(id sequence.ChainID, certain bool)
}

// Env is what all slots of an operator are made with. No stage works with it: each gets what it uses (stages.go).
type Env struct {
	Ctx   context.Context // ends when the operator's process does
	Clock clock.Clock
	Log   log.Logger
	Go    func(f func()) // runs f in the background

	// Rules returns those of the next slot. nil: version 1, with Plan.Subblocks, Followers and Refunds.
	Rules func() Rules

	Plan    plan.Config
	Planner *planner.Planner // nil: a new one
	// Deprecated: nothing reads it. Planner has its place.
	Window *plan.FillWindow //nolint:staticcheck // deprecated together
	Pacer  *budget.Pacer
	Rooms  Rooms
	// MinFill is how long a fill may take at least, also when the slot is late.
	MinFill time.Duration
	// Patience is how long a chain that is about to be ready is waited for.
	Patience time.Duration
	// MaxSkew is how far the clocks of operators may be apart.
	MaxSkew time.Duration

	Attendance  Attendance
	Executor    Executor
	Builder     *builder.Builder
	Bundles     Bundles
	SaveBundles func() error
	// Endings returns those to list in a subblock. May be nil.
	Endings  func(bundlepool.Listing) []sequence.Ending
	Ledger   Ledger
	Metrics  Metrics
	Listener Listener // may be nil
	Balances bool     // the listener needs those that subblocks change
	DryRuns  *dryrun.Runner
	Refunds  *refund.Leading
	Doubts   *doubt.List
	Lane     *lane.Lane
	// LaneRelayer signs the relays of decrypted bundles. May be nil.
	LaneRelayer builder.Relayer
	// Followers says that bundles may follow a transaction by its hash.
	Followers bool
	// HistoryWritten notes whether messages could be written, and returns the error.
	HistoryWritten func(error) error
	// Tamper, if set, changes a slot's blocks after the executor has checked them. Tests use it.
	Tamper func(ctx context.Context, slot sequence.Slot, blocks []*builder.Block)
	// LacksQuorum says whether a third of the power has voted that it cannot build on a chain. May be nil, and a Lineup needs none.
	LacksQuorum func(chain sequence.ChainID) bool
	// Forecasts sends those of this operator's subblocks to the voters. It must not block. May be nil.
	Forecasts func(forecast.Fragment)
	// Setback receives what has come to nothing. May be nil.
	Setback func(Setback)

	main *Env // see Beside; nil in the operator's own
}
