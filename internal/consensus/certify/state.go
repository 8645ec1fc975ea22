// Package certify makes certificates: it derives each height's statement from agreed blocks (state.go, standing.go), collects the
// operators' signatures (collect.go), stores the result (store.go), and proves receipts against it (prove.go).
// Package client has the formats and verifies them.
package certify

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/merkle"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// State is a height's statement, with what the next one needs. It follows from agreed subblocks alone, and never from their
// execution: an operator that replays a height signs the same again. A State is never changed. nil is the state before
// the first height of protocol version 2.
type State struct {
	Statement client.Statement
	Signers   client.Signers
	// Standing is the one that the statement's extension commits to. Gone has its former operators, in the order they left in.
	Standing client.Standing  `rlp:"optional"`
	Gone     []common.Address `rlp:"optional"`

	orders map[sequence.ChainID]merkle.Tree // of the open blocks
}

// Next returns the state after the next height. before and after are the set around that height. CometBFT applies a change
// two heights later, so before has those who vote at the height after it, and their votes carry the signatures.
func (s *State) Next(height uint64, signed *operators.SignedSubblock, before, after *operators.Set) *State {
	sub := signed.Subblock
	n := &State{Signers: FirstSigners(before), orders: map[sequence.ChainID]merkle.Tree{}}
	open := new(State) // the slot so far
	if s != nil {
		n.Signers = following(s.Signers, before)
		if s.open() {
			open = s
		}
	}
	next := following(n.Signers, after)
	n.Statement = client.Statement{
		Set: before.ID(), Height: hexutil.Uint64(height), Subblock: signed.Hash(), Slot: hexutil.Uint64(sub.Slot), Index: hexutil.Uint64(sub.Index),
		Signers: n.Signers.Hash(), Next: next.Hash(),
	}
	if sub.Index == 0 && open == s {
		n.Statement.GivenUp = s.Statement.Index + 1
		open = new(State)
	}
	for _, r := range sub.Results {
		b := opened(sub.Opening(r.Chain))
		if was := open.Statement.Block(uint64(r.Chain)); was != nil {
			b = *was
		}
		order := open.orders[r.Chain]
		order = order.With(leaves(order.Len(), transactions(sub, r.Chain))...)
		n.orders[r.Chain] = order
		b.ChainID = hexutil.Uint64(r.Chain)
		b.Transactions = hexutil.Uint64(r.Transactions)
		b.GasUsed = hexutil.Uint64(r.GasUsed)
		b.ReceiptsRoot = r.ReceiptsRoot
		b.OrderRoot = order.Root()
		if seal, ok := sub.Seal(r.Chain); ok {
			b.Hash = seal.BlockHash
			b.State = client.BlockSealed
			if seal.Deferred() {
				b.State = client.BlockDeferred
			}
		}
		n.Statement.Blocks = append(n.Statement.Blocks, b)
	}
	return n
}

// open says whether the height leaves its slot open. A subblock seals all its blocks or none.
func (s *State) open() bool {
	return len(s.Statement.Blocks) == 0 || s.Statement.Blocks[0].State == client.BlockOpen
}

func opened(o sequence.Opening) client.AgreedBlock {
	return client.AgreedBlock{
		Number: hexutil.Uint64(o.ParentNumber + 1), ParentHash: o.ParentHash, L1Origin: o.L1Origin.Hash, L1OriginNumber: hexutil.Uint64(o.L1Origin.Number),
	}
}

// FirstSigners returns a set's operators as the signers of epoch 0.
func FirstSigners(set *operators.Set) (s client.Signers) {
	for _, o := range set.Operators() {
		s.Members = append(s.Members, client.Signer{Address: o.Address, Power: hexutil.Uint64(o.Power)})
	}
	return s
}

// following returns the signers after s: those of a new epoch if the set has other addresses or powers.
func following(s client.Signers, set *operators.Set) client.Signers {
	members := FirstSigners(set).Members
	if slices.Equal(members, s.Members) {
		return s
	}
	return client.Signers{Epoch: s.Epoch + 1, Previous: s.Hash(), Members: members}
}

// transaction is one of a block, with the bundle that it belongs to.
type transaction struct{ hash, bundle common.Hash }

// transactions returns those that a subblock adds to a chain's block, in their order.
func transactions(sub *sequence.Subblock, chain sequence.ChainID) (out []transaction) {
	for _, tx := range sub.Opening(chain).Deposits {
		out = append(out, transaction{hash: crypto.Keccak256Hash(tx)})
	}
	for i := range sub.Steps {
		if step := &sub.Steps[i]; step.Chain == chain {
			for _, tx := range step.Transactions {
				out = append(out, transaction{crypto.Keccak256Hash(tx), step.Bundle})
			}
		}
	}
	return out
}

func leaves(first uint64, txs []transaction) []common.Hash {
	out := make([]common.Hash, len(txs))
	for i, tx := range txs {
		out[i] = client.TransactionLeaf(first+uint64(i), tx.hash, tx.bundle)
	}
	return out
}

// Encode returns the state at the end of a slot, where no block is open. It is nil for nil.
func (s *State) Encode() ([]byte, error) {
	if s == nil {
		return nil, nil
	}
	return rlp.EncodeToBytes(s)
}

// Decode reads what Encode wrote.
func Decode(data []byte) (s *State, err error) {
	if len(data) > 0 {
		if err := rlp.DecodeBytes(data, &s); err != nil {
			return nil, fmt.Errorf("its statement: %w", err)
		}
	}
	return s, nil
}
