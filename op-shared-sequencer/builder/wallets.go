package builder

import (
	"cmp"
	"context"
	"maps"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/credit"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/mark"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/outcome"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/walletqueue"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// walletMemory is what a leader keeps about wallets' transactions from one subblock to the next.
type walletMemory struct {
	queue   walletqueue.Queue
	history map[common.Hash]*walletHistory // by the transaction's hash, because anybody can put it into another bundle
	last    *proposal                      // nil before the first
}

// walletHistory is what the attempts at a transaction have shown.
type walletHistory struct {
	chains []sequence.ChainID // that it has called in its last miss
	needs  outcome.Needs      // of that miss
	pause  walletqueue.Pause

	missed     bool // its measure has proved wrong
	misled     bool // its sketch has failed
	notReady   bool // a read has found a gap before it, or too little ether
	priceTried bool // a search has confirmed that it lacks the price
}

// walletTx is a wallet's transaction as the queue, the pool and this leader know it.
type walletTx struct {
	*walletqueue.Tx
	entry   *bundlepool.Entry
	history *walletHistory
}

func (tx walletTx) signed() *types.Transaction { return tx.entry.Transactions[0] }

// isUnmarkedWalletTx says whether a bundle is what a gateway makes of a wallet's transaction.
func isUnmarkedWalletTx(e *bundlepool.Entry) bool {
	return bundlepool.IsWalletTx(e.Bundle) && !mark.Has(e.Transactions[0])
}

func walletOf(e *bundlepool.Entry) credit.Wallet {
	return credit.Wallet{Home: e.Bundle.Items[0].Chain, Address: e.Senders[0]}
}

// effectiveTip is 0 for a transaction that cannot pay the base fee.
func effectiveTip(tx *types.Transaction, baseFee *big.Int) *big.Int {
	if tip, err := tx.EffectiveGasTip(baseFee); err == nil {
		return tip
	}
	return common.Big0
}

// wallets puts wallets' transactions into a draft, in the order of package walletqueue.
type wallets struct {
	draft    *draft
	attempts *attempts
	memory   *walletMemory
	proposal *proposal
	needs    *needsCheck

	heard map[common.Hash]bool  // bundles that have had their turn on this side of the fills
	lacks map[common.Hash]*lack // of those that have waited without a search

	// Of the last pass.
	pending []*bundlepool.Entry
	lined   map[common.Hash]walletTx
	resting bool
	priced  []walletqueue.Attempt
	leftOut []*walletqueue.Tx // for lack of time
}

func newWallets(a *attempts, m *walletMemory, turn time.Duration) *wallets {
	d := a.draft
	m.last.settle(&m.queue, d.Ahead)
	m.last = newProposal(d.Credit)
	d.order.agreed = &m.last.agreed
	m.queue.BeginTurn(d.Clock.Now(), turn)
	return &wallets{
		draft: d, attempts: a, memory: m, proposal: m.last, needs: &needsCheck{draft: d, attempts: a},
		heard: map[common.Hash]bool{}, lacks: map[common.Hash]*lack{},
	}
}

// beginPass takes the transactions that wait, and forgets all others.
func (w *wallets) beginPass(pending []*bundlepool.Entry) {
	w.pending, w.resting = pending, w.memory.queue.Rests()
	history := make(map[common.Hash]*walletHistory, len(pending))
	for _, e := range pending {
		hash := e.Transactions[0].Hash()
		history[hash] = cmp.Or(w.memory.history[hash], new(walletHistory))
	}
	w.memory.history = history
}

// afterFills gives all another turn: the fills have brought nonces and funds, and have left room.
func (w *wallets) afterFills() { clear(w.heard) }

// waits says whether a transaction is still to be included.
func (w *wallets) waits(e *bundlepool.Entry) bool {
	last := w.attempts.outcomes[e.Hash]
	failed := last != nil && last.Kind == bundlepool.Fail
	return !failed && !w.attempts.inBlocks[e.Hash] && !w.draft.mayEnd(e.Hash)
}

// unheard counts the transactions that may still have a turn.
func (w *wallets) unheard() (n int) {
	for _, e := range w.pending {
		if w.waits(e) && !w.heard[e.Hash] {
			n++
		}
	}
	return n
}

func (w *wallets) lineUp() *walletqueue.Line {
	w.lined = make(map[common.Hash]walletTx, len(w.pending))
	var txs []*walletqueue.Tx
	for _, e := range w.pending {
		if !w.waits(e) {
			continue
		}
		signed, from := e.Transactions[0], walletOf(e)
		if w.draft.blocks[from.Home] == nil {
			w.lacks[e.Hash] = &lack{passed: PassedChains}
			continue
		}
		history := w.memory.history[signed.Hash()]
		tx := &walletqueue.Tx{
			Wallet: from, Bundle: e.Hash, Nonce: signed.Nonce(), Gas: signed.Gas(), Arrival: e.Arrival, Measure: e.Measure(),
			Tip:        effectiveTip(signed, w.draft.baseFee(from.Home)),
			NeverAlone: !runsAlone(e.Bundle, signed) || e.Executes(),
			HasMissed:  history.missed,
			Runnable:   e.Runnable() && !history.notReady,
			Paused:     w.heard[e.Hash] || history.pause.Holds(w.draft.Slot),
		}
		w.lined[e.Hash] = walletTx{tx, e, history}
		txs = append(txs, tx)
	}
	return w.memory.queue.Line(txs, w.proposal, w.draft.Ordering.Fills == engine.FCFS)
}

func (w *wallets) timeLeft(until time.Time) time.Duration {
	if w.resting {
		return 0
	}
	return until.Sub(w.draft.Clock.Now())
}

// run searches until the time is over. A late slot has as long for that as for bundles.
func (w *wallets) run(ctx context.Context, until time.Time) error {
	line := w.lineUp()
	least := w.draft.Clock.Now().Add(w.draft.Times.MinFill / 2)
	for ctx.Err() == nil {
		tx, cover := line.Next(w.timeLeft(laterOf(until, least)))
		if tx == nil {
			break
		}
		s, asked := &search{walletTx: w.lined[tx.Bundle], cover: cover}, w.draft.Clock.Now()
		if err := w.draft.readRoom(ctx, s.chains()...); err != nil {
			return err
		}
		least = least.Add(w.draft.Clock.Since(asked)) // a client has read its mempool
		s.until = laterOf(until, least)
		result, err := w.takeTurn(ctx, s)
		switch {
		case err != nil:
			return err
		case result == walletqueue.Included:
			line.Included(tx)
		case result == walletqueue.Waited && cover == walletqueue.Binding:
			line.Unbind(tx)
		}
	}
	w.leftOut = line.LeftOut()
	return ctx.Err()
}

// enterAuction prices the transactions at the head of the queue, in a part of the queue's time. The first one that binds ends
// that: it could not pay for its pricing, and those behind it must not take its time.
func (w *wallets) enterAuction(ctx context.Context, until time.Time) (lots []*lot, _ error) {
	line, now := w.lineUp().ForAuction(), w.draft.Clock.Now()
	end := now.Add(max(until.Sub(now)/walletsShare, w.draft.Times.MinFill) / 2)
	for ctx.Err() == nil {
		tx, cover := line.Next(w.timeLeft(end))
		if tx == nil || cover == walletqueue.Binding {
			break
		}
		s := &search{walletTx: w.lined[tx.Bundle], cover: cover, until: end, pricing: true}
		if _, err := w.takeTurn(ctx, s); err != nil {
			return nil, err
		}
		if s.bid == nil {
			continue
		}
		lots = append(lots, &lot{Entry: s.entry, bid: *s.bid, priced: true, run: func(ctx context.Context) error {
			if w.heard[tx.Bundle] { // the queue has reached it first
				return nil
			}
			_, err := w.takeTurn(ctx, &search{walletTx: s.walletTx, cover: cover, until: until})
			return err
		}})
	}
	return lots, ctx.Err()
}

// endPass charges the pricing that has not ended in inclusion.
func (w *wallets) endPass() {
	for _, a := range w.priced {
		if w.attempts.inBlocks[a.Tx.Bundle] {
			w.proposal.unconfirmed = append(w.proposal.unconfirmed, a)
		} else {
			w.memory.queue.Charge(a, w.proposal)
		}
	}
	w.priced = nil
}

// takeTurn gives a transaction its turn, and counts the time of that, also after an error.
func (w *wallets) takeTurn(ctx context.Context, s *search) (walletqueue.Result, error) {
	if err := w.draft.readRoom(ctx, s.chains()...); err != nil {
		return walletqueue.Waited, err
	}
	s.began = w.draft.Clock.Now()
	result, err := w.attempt(ctx, s)
	a := walletqueue.Attempt{Tx: s.Tx, Cover: s.cover, Result: result, Ended: w.draft.Clock.Now()}
	a.Took = a.Ended.Sub(s.began)
	// A fair share is no overrun, or ordinary searches would slow the queue of a set that is behind.
	if a.Took > fairShare {
		a.Late = min(max(a.Ended.Sub(s.until), 0), a.Took)
	}
	w.memory.queue.Count(a, w.proposal)
	w.heard[s.Bundle] = !s.pricing || result == walletqueue.Missed
	switch result {
	case walletqueue.Priced:
		w.priced = append(w.priced, a)
	case walletqueue.Included:
		w.proposal.add(a)
	}
	return result, err
}

// attempt searches, unless the transaction is known to lack something.
func (w *wallets) attempt(ctx context.Context, s *search) (_ walletqueue.Result, err error) {
	s.kept, err = w.draft.Surviving(ctx, s.Bundle)
	if err != nil {
		w.lacks[s.Bundle] = &lack{passed: PassedUnreadable}
		w.draft.Log.Warn("Bundle waits: its transactions in earlier blocks cannot be read", "bundle", s.Bundle, "slot", w.draft.Slot, "err", err)
		return walletqueue.Waited, nil
	}
	missing := w.needs.known(s)
	if missing.isPrice() && !s.history.priceTried && w.coverDoubt(s) {
		// A measure does not show what contracts pay, as by tip() on a called chain. So the leader risks one search.
		s.doubtsPrice = true
		missing = nil
	}
	w.lacks[s.Bundle] = missing
	if missing != nil {
		return walletqueue.Waited, nil
	}
	w.lacks[s.Bundle], err = w.needs.ofRelayer(ctx, s)
	if err != nil || w.lacks[s.Bundle] != nil {
		return walletqueue.Waited, err
	}
	w.lacks[s.Bundle], err = w.needs.ofSender(ctx, s)
	if err != nil || w.lacks[s.Bundle] != nil {
		s.history.notReady = true
		s.history.pause.AfterRead(w.draft.Slot)
		return walletqueue.Read, err
	}
	return s.run(ctx, w.attempts, &w.memory.queue.Sketches)
}

// coverDoubt finds a cover for a search that will probably miss, and so must not bind. It spares the sender's ticket if it can.
func (w *wallets) coverDoubt(s *search) bool {
	if w.memory.queue.HasAllowance() {
		s.cover = walletqueue.Allowance
		return true
	}
	return s.cover == walletqueue.Ticket
}

// endTurn tells senders why their transactions were not searched, and adds those to the counts of what was passed over.
func (w *wallets) endTurn(passed map[string]int) {
	d, now := w.draft, w.draft.Clock.Now()
	w.memory.queue.EndTurn(now, slices.Collect(maps.Keys(d.blocks)), w.leftOut)
	for _, tx := range w.leftOut {
		w.lacks[tx.Bundle] = cmp.Or(w.lacks[tx.Bundle], lackOfTime(tx, w.memory.queue.GoingTip(tx.Home, now)))
	}
	for _, e := range w.pending {
		missing := w.lacks[e.Hash]
		if missing == nil || w.attempts.outcomes[e.Hash] != nil {
			continue
		}
		passed[missing.passed]++
		if missing.why != nil {
			d.order.Waiting = append(d.order.Waiting, d.untried(e, missing.why))
		}
	}
}
