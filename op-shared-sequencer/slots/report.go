package slots

import (
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/builder"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/rotation"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Report is what happened in a sealed slot, and what its parts cost.
type Report struct {
	Slot   sequence.Slot
	Blocks []BlockReport // ascending by chain
	// Executed, Failed and PutOff count the bundles that were run in the slot; those put off
	// are tried again.
	Executed, Failed, PutOff int
	// Late is when the slot was delivered, after its timestamp; negative: before it.
	Late time.Duration

	// Subblocks is how many subblocks the slot had; Led, how many this operator proposed.
	Subblocks, Led int

	// Relayed counts what became of messages that plain transactions sent, in what this
	// operator proposed.
	Relayed builder.Relayed

	// Fill, Relays, Bundles, Cut and Seal are of what this operator proposed, Verify of what
	// others did. Agree is from when a subblock was run here until it was agreed on.
	Attributes, Open, Fill, Relays, Bundles, Cut, Seal, Verify, Agree, Log, HandOver, Index time.Duration

	// Turns are who led the subblocks, in their order, where the rotation tells.
	Turns []rotation.Turn
	// Spans are when the parts of the slot were made, also those that were made in vain.
	Spans []Span
}

// BlockReport is one chain's block in a slot.
type BlockReport struct {
	Chain        sequence.ChainID
	Ref          eth.L2BlockRef
	Transactions int // deposits included
	GasUsed      uint64
	Logs         int
	Messages     int // executed
}

// Observer receives what happened in each slot. It must not block, nor change the report.
type Observer interface {
	SlotSealed(r Report)
	SlotFailed(slot sequence.Slot, err error)
}

// Committed is a subblock that was agreed on, as this operator has it. What it points to is
// shared and must not be changed.
type Committed struct {
	Subblock *sequence.Subblock
	Hash     common.Hash
	// Agreed is zero when the operator is alone.
	Agreed rotation.Agreed
	At     time.Time
	// Results are those of each step's transactions, in their order, with logs: what
	// receipts and executing messages are read from. nil: this operator has not run the
	// subblock yet, because it was agreed on without it.
	Results [][]engine.TxResult
	// Led: this operator proposed it. Tried are the bundles it ran for it then, with what
	// became of them, those that failed too.
	Led   bool
	Tried []builder.Tried
	// Blocks are the blocks of the slot that this operator has run, ascending by chain. nil if
	// it has not run the subblock yet.
	Blocks []CommittedBlock
}

// CommittedBlock is one chain's block of a slot, after a subblock.
type CommittedBlock struct {
	Chain  sequence.ChainID
	Header engine.Header
	Forced []engine.TxResult // its deposits
	// Sealed is the block, with the slot's last subblock.
	Sealed *eth.ExecutionPayloadEnvelope
	// Balances, in wei, are those of the accounts that the subblock has changed. nil: they were not read.
	Balances map[common.Address]*uint256.Int
}

// Listener receives each committed subblock, in the order of the agreement, once it counts:
// the last one of a slot when the slot is durable. A slot that is agreed on anew, because L1
// took its blocks back, begins with index 0 again; after a restart the subblocks after the
// last sealed slot come again. It is called while the operators wait: it must not block.
type Listener interface {
	SubblockCommitted(c Committed)
}

// reportSubblock tells the listener of a committed subblock.
func (a announcing) reportSubblock(c *Candidate) {
	if a.listener == nil {
		return
	}
	out := Committed{Subblock: c.Subblock, Hash: c.Hash, Agreed: c.agreed, At: c.slot.clock.Now(), Results: c.results, Led: c.order != nil}
	for _, r := range c.ran {
		out.Blocks = append(out.Blocks, CommittedBlock{Chain: r.chain, Header: r.session.Header(), Forced: r.session.Forced(), Sealed: r.sealed, Balances: r.balances})
	}
	if c.order != nil {
		out.Tried = c.order.Bundles
	}
	a.listener.SubblockCommitted(out)
}

// reportOrder notes what the builder did for an agreed subblock, on the chains and on all of them.
func (sl *Slot) reportOrder(subblock uint64, o *builder.Order) {
	sl.report.Fill += o.Fill
	sl.report.Bundles += o.Bundled
	sl.report.Relays += o.Relays
	sl.report.Relayed.Add(o.Relayed)
	for _, w := range o.Fills {
		sl.addSpan(Span{StageFill, w.Chain, subblock, w.Start, w.End})
	}
	if !o.FillBegan.IsZero() {
		sl.addSpan(Span{StageFill, 0, subblock, o.FillBegan, o.FillBegan.Add(o.Fill)})
	}
	if !o.BundlesBegan.IsZero() {
		sl.addSpan(Span{StageBundles, 0, subblock, o.BundlesBegan, o.BundlesEnded})
	}
}

// Report is that of a finished slot.
func (sl *Slot) Report() Report {
	r := sl.report
	r.Late = sl.clock.Now().Sub(time.Unix(int64(sl.Time), 0))
	for _, b := range sl.blocks {
		if b.envelope == nil {
			continue
		}
		p := b.envelope.ExecutionPayload
		logs, messages := sl.logs.Logs(b.ID)
		r.Blocks = append(r.Blocks, BlockReport{
			Chain: b.ID, Ref: b.ref, Transactions: len(p.Transactions), GasUsed: uint64(p.GasUsed), Logs: logs, Messages: messages,
		})
	}
	sl.mu.Lock()
	defer sl.mu.Unlock()
	r.Spans = slices.Clone(sl.spans)
	return r
}
