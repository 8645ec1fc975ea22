package builder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/log"

	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/forecast"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fullpool"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/messages/backlog"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/relay"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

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

// Withholds says whether a pool keeps a transaction for its bundle, although it cannot list it as reserved. *bundlepool.Pool
// explains when.
func Withholds(pool Bundles, chain sequence.ChainID, tx common.Hash) bool {
	return fullpool.ForBuilder(pool).Withholds(chain, tx)
}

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
	// Subsidy bounds what operators lose on carriers and relay steps. nil: only their senders' fees do.
	Subsidy *subsidy.Budget
	// Failsafe: while it returns true, nothing is included that executes messages.
	Failsafe func() bool
	Clock    clock.Clock
	Metrics  Metrics
	Log      log.Logger
}

// Task is what a builder does in a slot.
type Task struct {
	// SyncChains have opted in to synchronous calls, with or without a block in this slot.
	SyncChains []sequence.ChainID

	Slot   sequence.Slot
	Blocks []*Block // the open blocks, ascending by chain
	Check  Checker
	Times  Times
	// GasRates are how much gas the fills of busy chains usually take in a second. Such a fill aims for the gas that its time
	// is usually good for.
	GasRates map[sequence.ChainID]float64
	// Pressed says that the proposal would come too late if the order took so much longer. May be nil.
	Pressed func(rest time.Duration) bool
	// Teller streams the steps while the fills are long. May be nil.
	Teller *forecast.Teller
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
	// Purse is what the earlier steps leave of the subsidy. Build draws on it. nil: Config.Subsidy has counted them.
	Purse *subsidy.Purse
	// Version is the protocol's. Zero: 1.
	Version uint64
	// Ordering is what the set has agreed on. nil: that of the Config.
	Ordering *Ordering
}

// Times says when the parts of a slot are built.
type Times struct {
	Fill time.Time     // when the fills begin; bundles run before and after them
	Cut  time.Time     // the end: nothing is added any more
	Rest time.Duration // what the fills leave of the time until the cut, for relays and bundles
	// MinFill is the least time that a fill gets, also when the slot is late.
	MinFill time.Duration
	// Ahead is how much earlier the fills begin and the subblock ends, unless there is work for that time.
	Ahead time.Duration
	// Early is time before Fill that the fills get too, as far as no bundle needs it.
	Early time.Duration
	// Slack is how long after the cut a fill may end that has begun late, or is slower than usual.
	Slack time.Duration
	// Patience is how long a late slot, or one under a backlog, waits for busy clients to run some work, unless the leader is
	// Pressed. A fill may take all of it to get its MinFill, and half goes to the first bundle once the slot's timestamp has passed.
	Patience time.Duration
}

// Ordering says who gets room first.
type Ordering struct {
	Fills   engine.Order
	Bundles BundleOrder
	// Share is the part of a block, in percent, in which bundles and relays go before plain transactions.
	Share uint64
}

func (c *Config) ordering(t *Task) *Ordering {
	return cmp.Or(t.Ordering, &Ordering{Fills: c.Fills, Bundles: c.BundleOrder, Share: cmp.Or(c.Share, protocol.DefaultBundleShare)})
}

// BundleOrder is the rule for which waiting bundle runs first. It decides among those that cannot all run.
type BundleOrder string

const (
	// Arrival: each runs when it comes.
	Arrival BundleOrder = "arrival"
	// Auction: the bundle first that pays the sequencer most, on all its chains together: by priority fees, and by
	// what it sends to the blocks' fee recipients. Public transactions in it do not count. Those that came before the fills are compared with one another, and
	// then those that came later.
	Auction BundleOrder = "auction"
)

// Check says whether there is such an order.
func (o BundleOrder) Check() error {
	if o != Arrival && o != Auction {
		return fmt.Errorf("%q: expected %s or %s", string(o), Arrival, Auction)
	}
	return nil
}

// Order is the result of a build.
type Order struct {
	CutShort bool // a fill was still taking transactions when it had to end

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

	agreed *atomic.Bool // tells its builder so; may be nil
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

// Relayed counts the messages that plain transactions sent to chains of the slot, by their fate there. Executed and Reverted
// also count the attempts at messages of earlier slots.
type Relayed struct {
	Executed int
	Reverted int // the relay reverted, and is not in the block
	Refused  int // by the policy
	Budget   int // the slot's gas for relays, or the sender's, was used up
	Late     int // there was no time left in the slot, no gas in the block, or no room in the subblock
	Unfunded int // the relayer could not pay for it
}

// Add adds other counts.
func (c *Relayed) Add(o Relayed) {
	c.Executed += o.Executed
	c.Reverted += o.Reverted
	c.Refused += o.Refused
	c.Budget += o.Budget
	c.Late += o.Late
	c.Unfunded += o.Unfunded
}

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

// Public finds public transactions of a chain by their hashes. engine.Engine implements it.
type Public interface {
	Find(ctx context.Context, hashes []common.Hash) ([]engine.Found, error)
}

// Checker is the executor's view of the slot under construction.
type Checker interface {
	// Apply checks the messages that txs executed, and indexes their logs. After an
	// error nothing of the call is indexed.
	Apply(chain sequence.ChainID, txs []executor.Tx) error
	Mark() executor.Mark
	Rollback(executor.Mark) error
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

// Kept is a transaction of a bundle that is in an agreed block already, because the bundle was executed
// before and only some of its blocks were replaced.
type Kept struct {
	bundlepool.ItemResult               // with its logs
	Slot                  sequence.Slot // of its block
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

// Reasons why a bundle is not tried in a slot. For a wallet's transaction, PassedRoom also counts a nonce gap, too low a price and
// lack of funds, PassedCredit the lack of a ticket, and PassedRelays a relayer that cannot send its carriers.
const (
	PassedFailsafe   = "failsafe"   // it executes messages
	PassedChains     = "chains"     // one of its chains has no block in the slot, or one with another L1 origin
	PassedTime       = "time"       // there was no time left, or its conditions would exceed the subblock's limit
	PassedSize       = "size"       // the subblock had no room left for its chains
	PassedRoom       = "room"       // a block had no room left for it, or an earlier bundle of its sender waits
	PassedUnreadable = "unreadable" // its transactions in earlier blocks could not be read
	PassedDoubt      = "doubt"      // slots with it were not agreed on
	PassedFollows    = "follows"    // the transaction that it follows has not come
	PassedCredit     = "credit"     // too many bundles have failed, and its senders' credit does not cover its gas
	PassedRelays     = "relays"     // the budget for relays is used up, and its priority fees pay for none
)

// Checked returns the included transactions in the form that the executor checks.
func Checked(results []engine.TxResult) ([]executor.Tx, error) {
	txs := make([]executor.Tx, 0, len(results))
	for i := range results {
		if !results[i].Included() {
			continue
		}
		tx := new(types.Transaction)
		if err := tx.UnmarshalBinary(results[i].Raw); err != nil {
			return nil, fmt.Errorf("the engine included transaction %s, which cannot be decoded: %w", results[i].Hash, err)
		}
		txs = append(txs, executor.NewTx(tx, results[i].Logs))
	}
	return txs, nil
}

// apply has the executor check and index transactions that have run.
func apply(check Checker, chain sequence.ChainID, results []engine.TxResult) error {
	txs, err := Checked(results)
	if err != nil {
		return &ChainError{chain, err}
	}
	err = check.Apply(chain, txs)
	if _, refused := errors.AsType[*executor.MessageError](err); err != nil && !refused {
		return fmt.Errorf("checking messages of chain %s: %w", chain, err)
	}
	return err
}

// trail has the logs of a bundle so far, which tell what its next relay step has to relay.
type trail []relay.Log

func (t *trail) add(chain sequence.ChainID, slot sequence.Slot, logs []*types.Log) {
	for _, l := range logs {
		*t = append(*t, relay.Log{Chain: chain, Slot: slot, Log: l})
	}
}

// Standing finds a bundle's transactions that are in agreed blocks already.
//
// Deprecated: set Task.Surviving.
type Standing func(ctx context.Context, bundle common.Hash) ([]Kept, error)
