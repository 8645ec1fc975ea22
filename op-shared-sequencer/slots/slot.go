package slots

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-node/rollup/derive"
	"github.com/ethereum-optimism/optimism/op-service/clock"
	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outlay"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/planner"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/chains"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/executor"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/plan"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/refund"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Slot is a slot under construction: what was agreed of it, as far as this operator has run it.
type Slot struct {
	Time sequence.Slot

	env    *Env // only makes the stages (stages.go)
	clock  clock.Clock
	rules  Rules
	plan   plan.Config
	blocks []*block             // ascending by chain
	agreed []*sequence.Subblock // so far
	logs   *executor.Slot       // those of what was agreed, and of the candidate
	report Report
	outlay outlay.Slot
	// unserved: this operator does not serve all chains of the slot, and has no blocks of the others.
	unserved bool

	mu    sync.Mutex // guards what follows, and logs while blocks are brought to what is agreed
	ran   map[common.Hash]bundlepool.Ran
	spans []Span
	sizes []int                    // of the agreed subblocks and the candidates, in bytes, by index
	fills map[uint64]time.Duration // how long theirs took
	// costs has the fills and gaps of the agreed subblocks, the last of which has ended its fill at fillEnded.
	costs     planner.Slot
	fillEnded time.Time
	leaders   []planner.Leader // of those subblocks, each once
	// power is the part of all that the leader of the newest agreed subblock has.
	power float64
}

// block is one chain's block in a slot.
type block struct {
	chains.Position
	lease  *chains.Lease // of the work in progress, nil if it has none
	err    error         // why the chain cannot be worked on then
	resets int           // of the driver when the session was opened
	// disputed: a client differs about what is agreed on, and may not decide. Nobody can take that back, so the slot ends
	// without the block's seal, and the chain stands until its clients are mended.
	disputed error
	// onlyFilled: nothing runs in the block before its fill, which then needs no savepoint.
	onlyFilled bool

	origin  eth.L1BlockRef
	opening sequence.Opening
	attrs   *eth.PayloadAttributes

	session engine.Session   // nil: has to be opened before the chain is worked on
	held    uint64           // subblocks of the slot whose steps the session has, a candidate's included
	point   engine.Savepoint // where the session was when the work in progress began
	// plainTime is how long the plain transactions of another leader's subblock have run.
	plainTime time.Duration
	// balances are those that the last subblock has changed, nil if they were not read.
	balances map[common.Address]*uint256.Int

	envelope  *eth.ExecutionPayloadEnvelope // once sealed
	overruled bool                          // the envelope is the client's, and the session had other results
	ref       eth.L2BlockRef
	delivered atomic.Bool // it is the engine's head
	unawaited bool        // it is delivered and settled in the background, and delivered stays false
}

func newSlot(env *Env, at sequence.Slot) *Slot {
	sl := &Slot{Time: at, env: env, clock: env.Clock, rules: env.rules(), plan: env.Plan, report: Report{Slot: at}}
	sl.plan.Subblocks = sl.rules.Subblocks
	if env.Pacer == nil {
		env.Pacer = budget.NewPacer(sl.rules.Limits, 1)
	}
	if env.Planner == nil {
		env.Planner = planner.New(env.Plan.FillLead - env.Plan.SealLead)
	}
	env.Pacer.SetLimits(sl.rules.Limits)
	return sl
}

// New makes the slot that chains build next, from where they are. It is not opened yet.
func New(env *Env, at []chains.Position) *Slot {
	sl := newSlot(env, at[0].Next())
	for _, p := range at {
		b := &block{Position: p, resets: p.Driver.Resets()}
		b.opening.ParentHash, b.opening.ParentNumber = p.Head.Hash, p.Head.Number
		sl.blocks = append(sl.blocks, b)
	}
	return sl
}

// proposed is the slot that a subblock opens. Chains that this operator does not know are left out.
func proposed(env *Env, sub *sequence.Subblock) *Slot {
	sl := newSlot(env, sub.Slot)
	for _, o := range sub.Openings {
		if c := env.Attendance.Chain(o.Chain); c != nil {
			sl.blocks = append(sl.blocks, &block{Position: chains.Position{Chain: c}, opening: o})
		} else {
			sl.unserved = true
		}
	}
	return sl
}

// block is the slot's block of a chain, nil if it has none.
func (sl *Slot) block(chain sequence.ChainID) *block {
	for _, b := range sl.blocks {
		if b.ID == chain {
			return b
		}
	}
	return nil
}

// Has says whether the chain has a block in the slot.
func (sl *Slot) Has(chain sequence.ChainID) bool { return sl.block(chain) != nil }

// Next is the index of the next subblock.
func (sl *Slot) Next() uint64 { return uint64(len(sl.agreed)) }

// Last is the subblock that was agreed on last, nil if none was.
func (sl *Slot) Last() *sequence.Subblock {
	if len(sl.agreed) == 0 {
		return nil
	}
	return sl.agreed[len(sl.agreed)-1]
}

// Base is the hash of the subblock before the slot.
func (sl *Slot) Base() common.Hash { return sl.agreed[0].Parent }

// Due is when the slot's next subblock is complete.
func (sl *Slot) Due() time.Time { return sl.plan.Cut(sl.Time, sl.interval(), sl.Next()) }

// interval is the time between two slots of the chain with the shortest block time, 0 if this operator serves none
// of the chains.
func (sl *Slot) interval() time.Duration {
	var shortest uint64
	for i, b := range sl.blocks {
		if i == 0 || b.Rollup.BlockTime < shortest {
			shortest = b.Rollup.BlockTime
		}
	}
	return time.Duration(shortest) * time.Second
}

// Discard ends all sessions that were not sealed.
func (sl *Slot) Discard() {
	for _, b := range sl.blocks {
		b.drop()
	}
}

// drop ends the block's session: it has to be opened again.
func (b *block) drop() {
	if b.session != nil && b.envelope == nil {
		b.Forget(b.session)
	}
	b.session, b.envelope, b.held = nil, nil, 0
}

// execute runs a step, whose transactions must all be included.
func (b *block) execute(ctx context.Context, st *sequence.Step) ([]engine.TxResult, error) {
	res, err := refund.Execute(ctx, b.session, st)
	if err != nil {
		return nil, err
	}
	if engine.Failed(res) {
		last := res[len(res)-1]
		return nil, fmt.Errorf("%w: transaction %s cannot be included: %w", ErrTransaction, last.Hash, last.Err)
	}
	if len(res) != len(st.Transactions) {
		return nil, fmt.Errorf("the engine gave %d results for %d transactions", len(res), len(st.Transactions))
	}
	return res, nil
}

// seal ends the chain's block. final: nothing can be left out of it, so its client decides if op-node's results differ.
func (b *block) seal(ctx context.Context, last *sequence.Subblock, final bool) (err error) {
	b.overruled = false
	if final {
		ctx = engine.ClientDecides(ctx, func(difference error) {
			b.overruled = true
			b.Overruled(b.opening.ParentNumber+1, difference)
		})
	}
	stated, _ := last.Seal(b.ID) // a leader has none yet
	if b.envelope, err = engine.SealAs(ctx, b.session, stated); err != nil {
		return err
	}
	b.ref, err = derive.PayloadToBlockRef(b.Rollup, b.envelope.ExecutionPayload)
	return err
}

// ownSeal names a sealed block.
func (b *block) ownSeal(withRoots bool) sequence.Seal {
	seal := sequence.Seal{Chain: b.ID, BlockHash: b.ref.Hash, Number: b.ref.Number}
	if !withRoots {
		return seal
	}
	p := b.envelope.ExecutionPayload
	seal.StateRoot = common.Hash(p.StateRoot)
	if p.WithdrawalsRoot != nil && b.Rollup.IsIsthmus(b.ref.Time) { // clients differ in what they give before
		seal.WithdrawalsRoot = *p.WithdrawalsRoot
	}
	return seal
}

// sealedResult is the result of a sealed block.
func (b *block) sealedResult() sequence.Result {
	p := b.envelope.ExecutionPayload
	return sequence.Result{
		Chain: b.ID, Transactions: uint64(len(p.Transactions)), GasUsed: uint64(p.GasUsed), ReceiptsRoot: common.Hash(p.ReceiptsRoot),
	}
}

// each runs f on blocks in parallel. The first error is returned with its chain.
func each(blocks []*block, f func(b *block) error) error {
	errs := make([]error, len(blocks))
	var wg sync.WaitGroup
	for i, b := range blocks {
		wg.Go(func() { errs[i] = f(b) })
	}
	wg.Wait()
	for i, b := range blocks {
		if errs[i] != nil {
			return &builder.ChainError{Chain: b.ID, Err: errs[i]}
		}
	}
	return nil
}

// Height is the number of the slot's block on its first chain.
func (sl *Slot) Height() uint64 { return sl.agreed[0].Openings[0].ParentNumber + 1 }

// Chains are those that have a block in the slot, ascending.
func (sl *Slot) Chains() (out []*chains.Chain) {
	for _, b := range sl.blocks {
		out = append(out, b.Chain)
	}
	return out
}

// IDs are those of Chains.
func (sl *Slot) IDs() (out []sequence.ChainID) {
	for _, b := range sl.blocks {
		out = append(out, b.ID)
	}
	return out
}
