package synccall

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/recovered"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Subject is what a plan executes: an intent, or else a transaction.
type Subject struct {
	Intent *intent.Intent
	// Tx needs its From and Gas also if it is signed.
	Tx    *engine.Call
	Nonce uint64 // of a signed one
}

// Part returns the transactions of a place, in their order. The carriers have no sender yet.
func (p *Plan) Part(s Subject, place int) ([]engine.Call, error) {
	if place > 0 || s.Intent != nil {
		call, err := p.Carrier(s.Intent, place)
		return []engine.Call{call}, err
	}
	opening, closing, err := p.Bracket(s.Tx.From)
	return []engine.Call{opening, *s.Tx, closing}, err
}

// Signed returns the subject for a transaction.
func Signed(chain sequence.ChainID, raw []byte) (Subject, error) {
	tx := new(types.Transaction)
	if err := tx.UnmarshalBinary(raw); err != nil {
		return Subject{}, err
	}
	from, err := recovered.Sender(chain.ID().ToBig(), tx)
	return Subject{Tx: &engine.Call{From: from, Gas: tx.Gas(), Raw: raw}, Nonce: tx.Nonce()}, err
}

// Check says whether the well-formed steps of an intent or of a bracket are exactly those of one plan. By one more declared
// message, a chain could relay what another sends only later in the call stack. If Ran accepts their results too, and their
// messages are valid, the routers have checked the rest.
func Check(steps []sequence.Step) (*Plan, error) {
	txs := make([]types.Transaction, len(steps))
	for i, st := range steps {
		if err := txs[i].UnmarshalBinary(st.Transactions[0]); err != nil {
			return nil, fmt.Errorf("%w transaction on chain %s: %w", ErrMalformed, st.Chain, err)
		}
	}
	p, err := PlanOf(txs[0].Data())
	if err != nil {
		return nil, err
	}
	s, parts := Subject{Intent: steps[0].Intent()}, steps
	if s.Intent == nil {
		if s, err = Signed(steps[0].Chain, steps[sequence.BracketUser].Transactions[0]); err != nil {
			return nil, fmt.Errorf("the transaction in a bracket: %w", err)
		}
		parts = steps[sequence.BracketClose:]
	}
	named := p.Digest
	p.Router, p.Digest = s.identity()
	if named != p.Digest {
		return nil, fmt.Errorf("the plan is for %s, expected %s", named, p.Digest)
	}
	if !slices.EqualFunc(p.Places, parts, func(at Place, st sequence.Step) bool { return at.Chain == uint64(st.Chain) }) {
		return nil, fmt.Errorf("the plan for %s has other chains than its carriers", p.Digest)
	}
	for place, at := range p.Places {
		calls, err := p.Part(s, place)
		if err != nil {
			return nil, err
		}
		for _, call := range calls {
			if call.Raw == nil && !makes(&txs[0], call) {
				return nil, fmt.Errorf("transaction %s is not the carrier of chain %d for the first carrier's plan", txs[0].Hash(), at.Chain)
			}
			txs = txs[1:]
		}
	}
	return p, nil
}

// identity returns the subject's router, and the ID of its plans.
func (s Subject) identity() (Router, common.Hash) {
	if s.Intent != nil {
		return RouterOf(s.Intent), s.Intent.Digest()
	}
	return Second, crypto.Keccak256Hash(s.Tx.Raw)
}

// makes says whether a transaction does nothing but a call.
func makes(tx *types.Transaction, call engine.Call) bool {
	same := func(a, b types.AccessTuple) bool {
		return a.Address == b.Address && slices.Equal(a.StorageKeys, b.StorageKeys)
	}
	return tx.To() != nil && *tx.To() == call.To && bytes.Equal(tx.Data(), call.Data) && tx.Value().Cmp(cmp.Or(call.Value, common.Big0)) == 0 &&
		slices.EqualFunc(tx.AccessList(), call.AccessList, same) && tx.Type() != types.SetCodeTxType
}

// Ran returns the index of the first of the plan's carriers that has failed or found no router, or -1.
func (p *Plan) Ran(steps []sequence.Step, results [][]engine.TxResult) int {
	for i, st := range steps {
		opens := st.Carrier && i == sequence.BracketOpen
		r := &results[i][0]
		if !st.Relay {
			continue
		}
		hasCarried := r.Succeeded() && (opens || p.Joined(r.Logs))
		if !hasCarried {
			return i
		}
	}
	return -1
}
