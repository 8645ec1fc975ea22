package stock

import (
	"context"
	"math/big"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/consensus/misc/eip1559"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/miner"
	"github.com/ethereum/go-ethereum/params"
	"github.com/holiman/uint256"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/local"
)

// manyValues is from how many on a batch takes a noticeable part of a slot. A transaction that misses as many is read
// again for the next blocks.
const manyValues = 256

// ReadAhead reads what transactions will need when they come in, so that no slot waits for it. It runs them in their order
// in the next block, as a session would. Whatever fails here is read again then.
func (e *Engine) ReadAhead(ctx context.Context, txs []*types.Transaction) {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	e.runAhead(ctx, local.Named, txs)
}

// enoughRuns show that rehearsals find all that a function reads. Further light calls of it in the same batch are only
// rehearsed. If one reads more after all, the block that takes it does.
const enoughRuns = 16

// callee is a function of a contract. Creations have the zero value.
type callee struct {
	contract common.Address
	selector [4]byte
}

func calleeOf(tx *types.Transaction) (c callee) {
	if to := tx.To(); to != nil {
		c.contract = *to
		copy(c.selector[:], tx.Data())
	}
	return c
}

func isLight(tx *types.Transaction) bool { return mostReads([]*types.Transaction{tx}) < manyValues }

// warmth finds the functions that read only what is cached, as a busy exchange does: enoughRuns rehearsals of a batch have
// missed nothing, and none has missed anything. Their further light calls are not rehearsed either. A nil warmth finds none.
type warmth map[callee]rehearsals

type rehearsals struct {
	count  int
	missed bool
}

func (w warmth) note(tx *types.Transaction, missed bool) {
	if w != nil {
		to := calleeOf(tx)
		w[to] = rehearsals{count: w[to].count + 1, missed: w[to].missed || missed}
	}
}

func (w warmth) covers(tx *types.Transaction) bool {
	seen := w[calleeOf(tx)]
	return seen.count >= enoughRuns && !seen.missed && isLight(tx)
}

// runAhead runs transactions in a block that is thrown away, and returns how many values it has read in batches.
func (e *Engine) runAhead(ctx context.Context, p local.Purpose, txs []*types.Transaction) int {
	head, header := e.nextBlock()
	db, err := e.stateAt(head.Root)
	if err != nil {
		return 0
	}
	r := runnerOf(db.Reader())
	r.ctx, r.purpose = ctx, p
	r.warmth = warmth{}
	s := r.scout(db)
	s.noteParties(e.mirror.signer, txs)
	r.fetch(s)
	var calls []*types.Transaction
	for _, tx := range txs {
		from, err := types.Sender(e.mirror.signer, tx)
		mayRun := err == nil && (miner.IsProbe(tx) || tx.Nonce() >= db.GetNonce(from))
		if mayRun && runsCode(db, tx) {
			calls = append(calls, tx)
		}
	}
	r.Expect(calls)
	evm := e.newEVM(header, db)
	foreseen := map[callee]int{} // runs in a row that have missed nothing after their rehearsal
	for _, tx := range calls {
		if ctx.Err() != nil || db.Error() != nil {
			break
		}
		to, rehearsed, misses := calleeOf(tx), r.rehearsed[tx] > 0, r.misses
		if rehearsed && foreseen[to] >= enoughRuns && isLight(tx) {
			r.ran(tx)
			continue
		}
		var (
			before  int
			invalid error
		)
		apply := func() {
			before = db.Snapshot()
			_, invalid = e.try(evm, header, tx)
		}
		undo := func() {
			db.RevertToSnapshot(before)
			evm = e.newEVM(header, db) // as the miner does
		}
		loaded := db.AccountLoaded + db.StorageLoaded
		if r.Run(header, db, tx, apply, undo) == nil && invalid != nil {
			db.RevertToSnapshot(before)
		}
		db.Finalise(true)
		if r.misses > misses {
			foreseen[to] = 0
		} else if rehearsed {
			foreseen[to]++
		}
		if min(r.fetched, db.AccountLoaded+db.StorageLoaded-loaded) >= manyValues {
			e.cold.watch(tx, header.Number.Uint64())
		}
	}
	return r.fetched
}

// nextBlock returns the head, and the header of the block after it: that of a session, or else a forecast.
func (e *Engine) nextBlock() (head, next *types.Header) {
	head = e.chain.CurrentBlock()
	if opened := e.opened.Load(); opened != nil && opened.ParentHash == head.Hash() {
		return head, opened
	}
	next = types.CopyHeader(head)
	next.ParentHash = head.Hash()
	next.Number = new(big.Int).Add(head.Number, common.Big1)
	next.Time = head.Time + e.rollup.BlockTime
	next.BaseFee = eip1559.CalcBaseFee(e.config, head, next.Time)
	return head, next
}

// read fetches what a scout misses of the head's state. Whatever fails here is read again when it is needed.
func (e *Engine) read(ctx context.Context, note func(*scout)) {
	ctx, cancel := context.WithTimeout(ctx, readTime)
	defer cancel()
	l := e.states.layer(e.chain.CurrentBlock().Root)
	if l == nil {
		return
	}
	s := newScout(e.states, e.public, l)
	note(s)
	_ = s.fetch(ctx)
}

// ringBlocks is for how many blocks readRings reads at once.
const ringBlocks = 64

// readRings reads the slots that blocks overwrite before their first transaction, in the ring buffers of beacon roots
// (EIP-4788) and of block hashes (EIP-2935). Each would cost a round trip.
func (e *Engine) readRings(ctx context.Context, parent uint64, attrs *eth.PayloadAttributes) {
	if attrs == nil {
		return
	}
	const ring = params.HistoryServeWindow // both have this length
	e.read(ctx, func(s *scout) {
		for i := range uint64(ringBlocks) {
			at := (uint64(attrs.Timestamp) + i*e.rollup.BlockTime) % ring
			s.noteSlot(slot{params.BeaconRootsAddress, uint256.NewInt(at).Bytes32()})
			s.noteSlot(slot{params.BeaconRootsAddress, uint256.NewInt(at + ring).Bytes32()})
			s.noteSlot(slot{params.HistoryStorageAddress, uint256.NewInt((parent + i) % ring).Bytes32()})
			if !s.missed {
				return
			}
		}
	})
}
