package fees

import (
	"fmt"
	"math"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/intent"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Measure is what a simulation says that a wallet's transaction needs. Operators pass it on (spec/consensus.md), and nothing
// that they vote on depends on it.
type Measure struct {
	Txs     []Measured // its bracket's in their order, or itself alone
	Search  uint64     // gas that finding its calls takes
	Advance *big.Int   // ether that comes home
	Repaid  *big.Int   // what it gives the router for the operator
	// Sketch has its calls, for synccall.Discovery.Follow. It may be nil, and travels in a message of its own.
	Sketch []byte `rlp:"-"`
}

// MaxSketchBytes bounds Measure.Sketch.
const MaxSketchBytes = 2 << 10

// WithSketch returns a copy that has a sketch.
func (m *Measure) WithSketch(sketch []byte) *Measure {
	sketched := *m
	sketched.Sketch = sketch
	return &sketched
}

// Measured is one transaction of a Measure.
type Measured struct {
	Chain             sequence.ChainID
	Gas, Limit        uint32
	Bytes, Compressed uint32
}

// MeasureOf describes a transaction that uses so much gas.
func MeasureOf(chain sequence.ChainID, tx *types.Transaction, gas uint64) Measured {
	limit := min(tx.Gas(), math.MaxUint32)
	return Measured{chain, uint32(min(gas, limit)), uint32(limit), uint32(tx.Size()), uint32(tx.RollupCostData().FastLzSize)}
}

// Alone is the measure of a transaction that gets no bracket.
func Alone(tx Measured) *Measure {
	return &Measure{Txs: []Measured{tx}, Advance: new(big.Int), Repaid: new(big.Int)}
}

const maxMeasuredBytes = 256 << 10

// Check says whether a measure from another node can be used.
func (m *Measure) Check() error {
	n, large := len(m.Txs), slices.ContainsFunc(m.Txs, func(tx Measured) bool { return tx.Bytes > maxMeasuredBytes })
	fitsBracket := n > 0 && n < sequence.BracketJoins+intent.MaxChains && !large
	if !fitsBracket || m.Search > math.MaxUint32 || max(m.Advance.BitLen(), m.Repaid.BitLen()) > 256 {
		return fmt.Errorf("a measure of %d transactions is beyond the limits of a bracket", n)
	}
	return nil
}

// Bracketed says that it has found calls to other chains. The measure may be nil.
func (m *Measure) Bracketed() bool { return m != nil && len(m.Txs) > 1 }

// UsualRemoteGas is what a bracket's calls get on another chain. If they need more they get intent.MaxGas, and their carrier a
// gas limit that is higher in proportion.
const UsualRemoteGas = 1_500_000

// Twice returns the measure of a transaction whose calls have doubled. It pays no more for that.
func (m *Measure) Twice() *Measure {
	grown := &Measure{Txs: slices.Clone(m.Txs), Search: 2 * m.Search, Advance: For(2, m.Advance), Repaid: m.Repaid}
	for i := range grown.Txs {
		if i == m.own() {
			continue
		}
		tx := &grown.Txs[i]
		tx.Gas, tx.Bytes, tx.Compressed = 2*tx.Gas, 2*tx.Bytes, 2*tx.Compressed
		if i >= sequence.BracketJoins && tx.Gas > UsualRemoteGas {
			tx.Limit = uint32(min(uint64(tx.Limit)*intent.MaxGas/UsualRemoteGas, params.MaxTxGas))
		}
	}
	return grown
}

func (m *Measure) own() int { return min(len(m.Txs)-1, sequence.BracketUser) }

// Of returns the measure of a call for the transaction that makes it.
func (m *Measure) Of(chain sequence.ChainID, tx *types.Transaction) *Measure {
	signed := *m
	signed.Txs = slices.Clone(m.Txs)
	signed.Txs[m.own()] = MeasureOf(chain, tx, uint64(m.Txs[m.own()].Gas))
	return &signed
}

// Chains are those of its transactions, the home chain first.
func (m *Measure) Chains() (out []sequence.ChainID) {
	for _, tx := range m.Txs {
		if !slices.Contains(out, tx.Chain) {
			out = append(out, tx.Chain)
		}
	}
	return out
}

func (m *Measure) claim(i int) room.Claim {
	tx := m.Txs[i]
	da := tx.data().EstimatedDASize().Uint64()
	c := room.Claim{Size: room.Size{room.Gas: uint64(tx.Gas), room.DA: da}, Peak: uint64(tx.Limit), TxDA: da}
	if i != m.own() {
		c.Relays = 1
	}
	return c
}

func (tx Measured) data() types.RollupCostData {
	return types.RollupCostData{FastLzSize: uint64(tx.Compressed)}
}

// On returns its claim on a chain. The measure may be nil.
func (m *Measure) On(chain sequence.ChainID) (c room.Claim) {
	for i := 0; m != nil && i < len(m.Txs); i++ {
		if m.Txs[i].Chain == chain {
			c = c.Then(m.claim(i))
		}
	}
	return c
}

// Limits returns the sum of its gas limits on a chain.
func (m *Measure) Limits(chain sequence.ChainID) (gas uint64) {
	for _, tx := range m.Txs {
		if tx.Chain == chain {
			gas += uint64(tx.Limit)
		}
	}
	return gas
}

// Work is what it comes to with its sender's tip. on returns a chain's prices, and the tip of carriers there.
func (m *Measure) Work(tip *big.Int, on func(sequence.ChainID) (Prices, *big.Int)) *Work {
	w := new(Work)
	for i, measured := range m.Txs {
		prices, carriersTip := on(measured.Chain)
		tx := Tx{Chain: measured.Chain, Role: Carrier, Claim: m.claim(i), TipPerGas: carriersTip, Transfer: common.Big0, Repaid: common.Big0, baseFee: prices.BaseFee}
		switch i {
		case m.own():
			tx.Role, tx.TipPerGas = Own, tip
		case sequence.BracketClose:
			tx.Repaid = m.Repaid
		}
		tx.charge(uint64(measured.Gas), prices.Rollup(measured.data(), uint64(measured.Gas)))
		w.Txs = append(w.Txs, tx)
	}
	return w
}
