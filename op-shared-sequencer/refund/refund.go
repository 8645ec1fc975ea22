// Package refund has the policies by which a sequencer gives gas back to transactions. Lagoon leaves the amounts
// to the sequencer (specification: protocol/lagoon/sdm.md).
package refund

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Policy says which transactions of a slot get gas back. A leader gives refunds by it, and the other operators refuse
// a subblock with refunds that it does not give. So all operators of a set need the same one.
type Policy interface {
	// Rebate returns what the sender of a bundle's first transaction gets back of its gas fee at most, in wei.
	// Error: ErrNone.
	Rebate(t *sequence.Terms) (uint64, error)
	// Settle says whether a bundle has paid for its rebate. Error: ErrUnpaid.
	Settle(rebate uint64, paid *big.Int) error
}

var (
	// ErrNone says that the policy does not give what a bundle asks for.
	ErrNone = errors.New("no gas refunds are given")
	// ErrUnpaid says that a bundle pays less than is to go back.
	ErrUnpaid = errors.New("the bundle does not pay for its rebate")
)

// Names of the policies.
const (
	NameOff     = "off"
	NameBackrun = "backrun-rebate"
)

// Names are those of all policies.
var Names = []string{NameOff, NameBackrun}

// Parse returns the policy with a name. No name: off.
func Parse(name string) (Policy, error) {
	switch name {
	case NameOff, "":
		return Off{}, nil
	case NameBackrun:
		return Backrun{}, nil
	}
	return nil, fmt.Errorf("%q: expected one of %v", name, Names)
}

// Off gives no refunds.
type Off struct{}

func (Off) Rebate(t *sequence.Terms) (uint64, error) {
	if t != nil && t.Rebate > 0 {
		return 0, ErrNone
	}
	return 0, nil
}

func (Off) Settle(uint64, *big.Int) error { return nil }

// Backrun gives the sender of the public transaction that a bundle follows a fixed part of what the bundle pays.
type Backrun struct{}

func (Backrun) Rebate(t *sequence.Terms) (uint64, error) {
	if t == nil {
		return 0, nil
	}
	return t.Rebate, nil
}

func (Backrun) Settle(rebate uint64, paid *big.Int) error {
	if paid.Cmp(new(big.Int).SetUint64(rebate)) < 0 {
		return fmt.Errorf("%w: %d wei are to go back, and who signed for it has paid %s wei of priority fees: raise those", ErrUnpaid, rebate, paid)
	}
	return nil
}

// Settle has a policy say whether a bundle has paid for its rebate. Leaders and those who check them ask here. The results
// are those of the bundle's steps.
func Settle(p Policy, b *sequence.Bundle, steps []sequence.Step, results [][]engine.TxResult, baseFee func(sequence.ChainID) *big.Int) error {
	payer, err := b.Owner()
	if err != nil {
		return err
	}
	paid, err := paidBy(payer, steps, results, baseFee)
	if err != nil {
		return err
	}
	return p.Settle(b.Terms.Rebate, paid)
}

// paidBy returns the priority fees, in wei, of a payer's transactions after the first of a bundle.
func paidBy(payer common.Address, steps []sequence.Step, results [][]engine.TxResult, baseFee func(sequence.ChainID) *big.Int) (*big.Int, error) {
	var work fees.Work
	for i := range steps {
		signer := types.LatestSignerForChainID(steps[i].Chain.ID().ToBig())
		for j := range results[i] {
			if i == 0 && j == 0 {
				continue
			}
			tx, err := fees.Ran(steps[i].Chain, fees.Own, &results[i][j], baseFee(steps[i].Chain))
			if err != nil {
				return nil, err
			}
			if from, err := types.Sender(signer, tx.Signed); err == nil && from == payer { // strangers do not pay, though they may be in the bundle
				work.Txs = append(work.Txs, tx)
			}
		}
	}
	return fees.Price(&work, nil).Paid, nil
}

// Execute runs a step of a subblock, with the refund that its bundle asks for.
func Execute(ctx context.Context, s engine.Session, st *sequence.Step) ([]engine.TxResult, error) {
	if st.Rebate() == 0 {
		return s.Execute(ctx, st.Transactions, false)
	}
	first, err := s.Refund(ctx, st.Transactions[0], st.Rebate(), true)
	if err != nil {
		return nil, err
	}
	if !first.Included() || len(st.Transactions) == 1 {
		return []engine.TxResult{first}, nil
	}
	rest, err := s.Execute(ctx, st.Transactions[1:], false)
	return append([]engine.TxResult{first}, rest...), err
}

// Leading is a policy in the hands of a leader. If a subblock with refunds was not agreed on, too few operators may
// have the policy. Then there are none for a while, so that bundles with rebates cannot hold up the slots.
type Leading struct {
	Policy
	Now   func() time.Time
	until atomic.Int64 // Unix time in nanoseconds
}

// pause is how long a leader gives no refunds after a subblock with some was not agreed on.
const pause = 10 * time.Second

// Refused notes that a subblock with refunds was not agreed on.
func (l *Leading) Refused() { l.until.Store(l.Now().Add(pause).UnixNano()) }

func (l *Leading) Rebate(t *sequence.Terms) (uint64, error) {
	wei, err := l.Policy.Rebate(t)
	if err == nil && wei > 0 && l.Now().UnixNano() < l.until.Load() {
		return 0, fmt.Errorf("%w for %v: the operators did not agree on the last ones", ErrNone, pause)
	}
	return wei, err
}
