// Package outlay prices what a slot's carriers and relay steps cost its leaders. Every node draws on the subsidy by these bills,
// the leader too. So they have only what voters can see, which a tip() on a called chain is not.
package outlay

import (
	"math/big"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/remote/synccall"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Slot has the results of one slot, as far as this operator has run it. The zero value has none. It is safe for concurrent use.
type Slot struct {
	mu      sync.Mutex
	prices  map[sequence.ChainID]fees.Prices
	results map[common.Hash]engine.TxResult
	priced  map[*sequence.Subblock][]bill // of the subblocks without a worst case
}

type bill struct {
	*fees.Bill
	worstCase bool // a result is missing, and its transaction counts with all the gas that it may use
}

// Note takes results from a chain's session.
func (s *Slot) Note(chain sequence.ChainID, session engine.Session, results []engine.TxResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results == nil {
		s.prices, s.results = map[sequence.ChainID]fees.Prices{}, map[common.Hash]engine.TxResult{}
	}
	if _, known := s.prices[chain]; !known {
		s.prices[chain] = fees.PricesOf(session)
	}
	for _, r := range results {
		s.results[r.Hash] = r
	}
}

// NoteSteps takes those results of some steps that a bill can have. session returns nil for a chain that has not run.
func (s *Slot) NoteSteps(steps []sequence.Step, results [][]engine.TxResult, session func(sequence.ChainID) engine.Session) {
	for w := range sequence.Works(steps) {
		if subsidized(w.Steps) == nil {
			continue
		}
		for i, st := range w.Steps {
			if ran := session(st.Chain); ran != nil {
				s.Note(st.Chain, ran, results[w.First+i])
			}
		}
	}
}

// Draw takes the loss of one piece of work from a purse.
func (s *Slot) Draw(from *subsidy.Purse, work []sequence.Step) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if steps := subsidized(work); steps != nil {
		from.Draw(s.price(steps).Bill)
	}
}

// Left returns what a leader may spend after a slot's earlier subblocks, whether they are agreed on yet or not. The budget must
// not have counted them.
func (s *Slot) Left(of *subsidy.Budget, slot sequence.Slot, earlier []*sequence.Subblock) *subsidy.Purse {
	purse := of.Spendable(slot)
	for _, sub := range earlier {
		for _, b := range s.bills(sub) {
			purse.Draw(b.Bill)
		}
	}
	return purse
}

// Count has a budget count agreed subblocks.
func (s *Slot) Count(in *subsidy.Budget, agreed ...*sequence.Subblock) {
	if in == nil {
		return
	}
	for _, sub := range agreed {
		for _, b := range s.bills(sub) {
			if b.worstCase {
				in.Reserve(sub.Slot, b.Bill)
			} else {
				in.Count(sub.Slot, b.Bill)
			}
		}
	}
}

// bills leaves out envelopes, which have their own limits.
func (s *Slot) bills(sub *sequence.Subblock) (out []bill) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if known, ok := s.priced[sub]; ok {
		return known
	}
	for w := range sequence.Works(sub.Steps) {
		if steps := subsidized(w.Steps); steps != nil && w.First >= sub.Decrypted() {
			out = append(out, s.price(steps))
		}
	}
	if s.priced == nil {
		s.priced = map[*sequence.Subblock][]bill{}
	}
	if !slices.ContainsFunc(out, func(b bill) bool { return b.worstCase }) {
		s.priced[sub] = out
	}
	return out
}

// subsidized returns a work's own steps. It returns nil for an intent, which pays for itself, and for work that costs the
// operator nothing.
func subsidized(work []sequence.Step) []sequence.Step {
	if len(work) == 0 || work[0].Intent() != nil {
		return nil
	}
	own, _ := sequence.Own(work)
	if !slices.ContainsFunc(own, func(st sequence.Step) bool { return st.Relay }) {
		return nil
	}
	return own
}

func (s *Slot) price(steps []sequence.Step) (b bill) {
	var work fees.Work
	for _, st := range steps {
		for _, raw := range st.Transactions {
			prices := s.prices[st.Chain]
			r, ran := s.results[crypto.Keccak256Hash(raw)]
			if !ran {
				b.worstCase = true
				r, prices = atItsLimits(raw, prices)
			}
			if tx, err := priced(&st, r, prices); err == nil { // else no block has such a transaction
				work.Txs = append(work.Txs, tx)
			}
		}
	}
	b.Bill = fees.Price(&work, nil)
	return b
}

// atItsLimits returns a result and prices with which a transaction pays the most that it can.
func atItsLimits(raw []byte, prices fees.Prices) (engine.TxResult, fees.Prices) {
	r, tx := engine.TxResult{Raw: raw}, new(types.Transaction)
	if tx.UnmarshalBinary(raw) != nil {
		return r, prices
	}
	r.GasUsed = tx.Gas()
	if prices.BaseFee == nil {
		prices.BaseFee = tx.GasFeeCap()
	}
	return r, prices
}

// priced returns a transaction of a step as a voter knows it.
func priced(st *sequence.Step, r engine.TxResult, prices fees.Prices) (fees.Tx, error) {
	role := fees.Own
	if st.Carrier {
		role = fees.Carrier
	} else if st.Relay {
		role = fees.Operator
	}
	if r.RollupFee == nil {
		r.RollupFee = prices.Rollup(types.NewRollupCostData(r.Raw), r.GasUsed)
	}
	tx, err := fees.Ran(st.Chain, role, &r, prices.BaseFee)
	if err == nil && st.Carrier {
		tx.Repaid = new(big.Int).Sub(synccall.PaidOut(r.ReturnData), tx.Signed.Value())
	}
	return tx, err
}
