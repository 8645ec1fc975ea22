package dryrun

import (
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/room"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// load is what a sealed block has carried.
type load struct {
	used   room.Size
	limits uint64    // the sum of its transactions' gas limits
	usual  room.Size // the room that its median transaction has needed to get in
	// plain are its plain transactions. If bundles counted, they would outbid themselves.
	plain []engine.Bid
	// timeFor is the gas for which it had time, 0 if time was not scarce.
	timeFor uint64
}

func (b sealed) load(chain sequence.ChainID, baseFee *big.Int) load {
	l := load{used: room.Size{room.Gas: b.gasUsed}, timeFor: b.timeFor}
	var gas, da []uint64
	for _, sub := range b.slot {
		for _, st := range sub.Steps {
			for _, raw := range st.Transactions {
				tx := new(types.Transaction)
				if st.Chain != chain || tx.UnmarshalBinary(raw) != nil {
					break
				}
				size := tx.RollupCostData().EstimatedDASize().Uint64()
				gas, da = append(gas, tx.Gas()), append(da, size)
				l.limits += tx.Gas()
				l.used[room.DA] += size
				if tip, err := tx.EffectiveGasTip(baseFee); err == nil && st.Bundle == (common.Hash{}) {
					l.plain = append(l.plain, engine.Bid{Gas: tx.Gas(), DA: size, Tip: tip})
				}
			}
		}
	}
	for i := range l.plain {
		l.plain[i].Gas = l.likelyUse(l.plain[i].Gas)
	}
	l.usual = room.Size{median(gas), median(da)}
	return l
}

func median(of []uint64) uint64 {
	if len(of) == 0 {
		return 0
	}
	slices.Sort(of)
	return of[len(of)/2]
}

// likelyUse is the part of a gas limit that the block's transactions have used on average. Steps do not say what each has.
func (l *load) likelyUse(limit uint64) uint64 {
	return min(limit, limit*l.used[room.Gas]/max(l.limits, 1))
}

// leavesOut says whether transactions lose their place to those that tip more: the block had no room for another, or it was busy
// and more than a block waits. Only then may a suggestion be above what was paid, or wallets that follow it would drive it up.
func (l *load) leavesOut(m *engine.Market) bool {
	waiting := l.waiting(m)
	for of, whole := range (room.Size{m.Gas, m.DA}) {
		full := l.used[of]+min(l.usual[of], whole/4) > whole // a generous gas limit costs nothing
		overrun := l.used[of] > whole/2 && waiting[of] > whole
		if full || overrun {
			return true
		}
	}
	return false
}

// piledUp says whether clearly more waits than arrives for one such block.
func (l *load) piledUp(m *engine.Market) bool {
	return l.waiting(m)[room.Gas] > max(l.timeFor, l.used[room.Gas])*3/2
}

func (l *load) waiting(m *engine.Market) (sum room.Size) {
	for _, bid := range m.Waiting {
		sum = sum.Plus(room.Size{l.likelyUse(bid.Gas), bid.DA})
	}
	return sum
}
