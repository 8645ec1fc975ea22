package builder

import (
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/fees"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/internal/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// books are those of a slot's blocks.
type books = map[sequence.ChainID]*room.Book

// bill is what a bundle needs of its blocks, and what it pays the sequencer on all of them together.
type bill struct {
	parts []part
	paid  *big.Int
	// partial: it has not run to its end, so what it pays is unknown.
	partial bool
	// thrifty: it cannot bear its parts' dear tips.
	thrifty bool
	// long: it has taken overtime in vain, and gets more only as the first in line.
	long bool
	// hinderedIn is a slot in which it is not tried again.
	hinderedIn sequence.Slot
}

// part is a bill's on one chain.
type part struct {
	chain sequence.ChainID
	room.Claim
	own    uint64 // gas of its senders' transactions
	others uint64 // of those that have paid the minimum tip by themselves, but not the price of their room
	// dearTip is a tip above the minimum for the operator's transactions, or nil; tippedFor is the claim that it was for.
	dearTip   *big.Int
	tippedFor room.Claim
}

func newBill(b *sequence.Bundle) *bill {
	out := &bill{paid: new(big.Int)}
	for _, id := range b.Chains() {
		out.parts = append(out.parts, part{chain: id})
	}
	return out
}

func (b *bill) chains() []sequence.ChainID {
	out := make([]sequence.ChainID, len(b.parts))
	for i := range b.parts {
		out[i] = b.parts[i].chain
	}
	return out
}

// on returns the part of one of the bundle's chains.
func (b *bill) on(chain sequence.ChainID) *part {
	return &b.parts[slices.IndexFunc(b.parts, func(p part) bool { return p.chain == chain })]
}

// usualRelay is the size of a relay or a carrier that has not been made yet.
var usualRelay = room.Size{room.Gas: envelope.RelayGas, room.DA: 500}

// declared returns two bills of a bundle that has not run: by its gas limits and tips, and the least that it can need.
func (r *run) declared(e *bundlepool.Entry) (most, least *bill) {
	most, least = newBill(e.Bundle), newBill(e.Bundle)
	most.thrifty, least.partial = true, true
	for i, tx := range e.Transactions {
		chain := e.Bundle.Items[i].Chain
		m, l := most.on(chain), least.on(chain)
		if tx == nil {
			m.Size, m.Relays = m.Plus(usualRelay), m.Relays+1
			l.Size = l.Plus(room.Size{room.Gas: params.TxGas, room.DA: types.MinTransactionSize.Uint64()})
			continue
		}
		m.Claim, m.own = m.With(tx, tx.Gas(), false), m.own+tx.Gas()
		l.Claim = l.With(tx, params.TxGas, false)
		if tip, err := tx.EffectiveGasTip(r.blocks[chain].Session.Header().BaseFee); err == nil {
			most.paid.Add(most.paid, fees.For(tx.Gas(), tip))
		}
	}
	offer := most.paid
	if in := e.Bundle.Intent(); in != nil && in.Fee != nil {
		offer = in.Fee
	}
	for i := range most.parts {
		if p := &most.parts[i]; p.Relays > 0 {
			p.dearTip, p.tippedFor = new(big.Int).Div(offer, big.NewInt(leastRelayGas)), p.Claim
			p.dearTip.Add(p.dearTip, r.books[p.chain].MinTip()).Add(p.dearTip, big.NewInt(1))
		}
	}
	return most, least
}

// due returns what the bundle has to pay for its room, and a chain where that costs something.
func (b *bill) due(in books) (wei *big.Int, dear sequence.ChainID) {
	wei = new(big.Int)
	for _, p := range b.parts {
		if price := in[p.chain].Price(p.Claim); price.Sign() > 0 {
			wei.Add(wei, fees.For(p.own+p.others, price))
			dear = p.chain
		}
	}
	return wei, dear
}

// outgrows says whether no block would do. That is the bundle's fault, and the engine's refusal has the figures.
func (b *bill) outgrows(in books) bool {
	return slices.ContainsFunc(b.parts, func(p part) bool { return in[p.chain].Outgrows(p.Claim) })
}

// crowdedOut says why the bundle gets no room now, nil if it does. No reason has an amount: the pool stores each new one.
func (b *bill) crowdedOut(in books) *failure {
	for _, p := range b.parts {
		switch book := in[p.chain]; {
		case !book.Fits(p.Claim):
			return noRoom(p.chain, "the block has too little gas left, or its DA size limit is reached")
		case b.thrifty && p.dearTip != nil && book.Tip(p.tippedFor).Cmp(p.dearTip) >= 0:
			return noRoom(p.chain, dearRelays)
		}
	}
	if due, dear := b.due(in); !b.partial && due.Sign() > 0 && b.paid.Cmp(due) < 0 {
		return noRoom(dear, "bundles have had their share of the block, and plain transactions pay more for the rest")
	}
	return nil
}

func (b *bill) hasRoom(in books) bool { return b.crowdedOut(in) == nil }

const dearRelays = "the block is full, and its fees do not cover the tip that the operator's transactions then pay"

func noRoom(chain sequence.ChainID, why string) *failure {
	return blameless(bundlepool.Failure{Item: -1, Chain: chain, Reason: "it waits for room: " + why})
}

// underpaid fails a bundle that pays less than its chains' minimum tips.
func (b *bill) underpaid(in books) *failure {
	least, rates := new(big.Int), []string{}
	for _, p := range b.parts {
		if tip := in[p.chain].MinTip(); tip.Sign() > 0 && p.own > 0 {
			least.Add(least, fees.For(p.own, tip))
			rates = append(rates, fmt.Sprintf("%d wei per gas on chain %s", tip, p.chain))
		}
	}
	if least.Sign() == 0 || b.paid.Cmp(least) >= 0 {
		return nil
	}
	return &failure{Failure: bundlepool.Failure{Item: -1, Reason: fmt.Sprintf(
		"it pays the sequencer %d wei, and the minimum tip asks for %d wei (%s): raise its priority fees", b.paid, least, strings.Join(rates, ", "))}}
}
