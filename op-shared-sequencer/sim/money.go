package sim

import (
	"fmt"
	"io"
	"math/big"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/params"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/subsidy"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// money is the part of a plan in which senders want more relays than the subsidy pays for, and wallets' transactions meet
// reorgs (wallets.go). They replace the usual bundles, and all leaders are honest.
type money struct {
	on    bool
	holds int64 // wei that each chain's budget saves up
}

// defaultBudget is that of --shared-sequencer.relay.budget, in ether a day.
const defaultBudget = 1

// Senders from firstSender on want relays, and those from firstWallet on have wallets.
const firstWallet = firstSender + 40

func newMoneySim(seed int64, trace io.Writer) *sim {
	v := drawVariety(seed)
	v.money = true
	return drawSim(seed, trace, v)
}

// drawMoney comes before the operators are made.
func (s *sim) drawMoney() {
	s.count["runs with a scarce subsidy"]++
	p := &s.plan
	p.subblocks = pick(s, 1, 2, 2, 3, 5)
	s.core.Subblocks = p.subblocks
	p.amendment = amendment{subblocks: p.subblocks}
	p.faults.lies, p.faults.joins, p.faults.reorgs = 0, false, s.chance(80)
	p.money = money{on: true, holds: int64(100_000+s.rng.Intn(400_000)) * enginefake.BaseFee}
	s.schedule(s.between(2000, 6000), nil, s.traffic.crowd)
	s.schedule(2*time.Second, nil, s.traffic.wallet)
	s.schedule(2*time.Second, nil, s.watchWallets)
}

// dailyBudget is in ether.
func (s *sim) dailyBudget() float64 {
	if !s.plan.money.on {
		return defaultBudget
	}
	return 24 * float64(s.plan.money.holds) / params.Ether
}

// newSubsidy makes the count of a process, which stores none.
func (o *operator) newSubsidy() *subsidy.Budget {
	s := o.s
	s.check.starts = append(s.check.starts, uint64(len(s.check.decided)))
	if s.without.subsidy {
		return nil
	}
	return subsidy.New(s.dailyBudget(), func(sequence.ChainID, *big.Int, *big.Int) {})
}

// crowd has many senders of one home chain ask for a relay at once. Their tips entitle them to all that the budget has left, and
// cost that chain's owner nothing.
func (t *traffic) crowd() {
	if t.stopped {
		return
	}
	s, home := t.s, t.chain()
	dest := pick(s, slices.DeleteFunc(slices.Clone(s.ids), func(id sequence.ChainID) bool { return id == home })...)
	at := pick(s, s.ops...)
	for range pick(s, 2, 20, 30) {
		user := firstSender + t.crowded[home]
		if user >= firstWallet || !at.up {
			break
		}
		t.crowded[home]++
		raw := tipping(user, home, 100*enginefake.BaseFee, enginefake.Send(dest))
		b := &sequence.Bundle{Expiry: s.slot() + sequence.Slot(3+s.rng.Intn(8)), Items: []sequence.BundleItem{{Chain: home, Transaction: raw}, {Chain: dest}}}
		t.send(at, &sentBundle{bundle: b, hash: b.Hash(), txs: []sentTx{{home, enginefake.Hash(raw)}}})
	}
	s.schedule(s.now+s.between(1000, 4000), nil, t.crowd)
}

func (t *traffic) send(at *operator, b *sentBundle) {
	t.bundles = append(t.bundles, b)
	t.s.schedule(t.s.now, at, func() { at.submit(b) })
}

// tipping makes a sender's first transaction.
func tipping(user int, id sequence.ChainID, tip int64, ops ...enginefake.Op) []byte {
	key := fmt.Sprintf("%d/%d/tipping %d/%v", user, id, tip, ops)
	if raw, ok := signed.Load(key); ok {
		return raw.([]byte)
	}
	raw := enginefake.Sign(accounts()[user].key, id, &types.DynamicFeeTx{GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(tip + enginefake.BaseFee)}, ops...)
	signed.Store(key, raw)
	return raw
}

// checkSubsidy: from one start of a process to the next, honest leaders lose no more on a home chain's relay steps than its budget
// holds, and gains during the run. All that is looked at are the blocks' receipts.
func (s *sim) checkSubsidy(o *operator) {
	if s.plan.faults.lies > 0 {
		return
	}
	holds := s.dailyBudget() * params.Ether / 24
	most := holds * (1 + s.now.Hours())
	type period struct {
		home   sequence.ChainID
		starts int
	}
	lost := map[period]float64{}
	for _, a := range s.check.slots {
		paid := s.paidIn(o, a)
		for i, sub := range a.subs {
			height := a.height + 1 - uint64(len(a.subs)-i)
			starts, _ := slices.BinarySearch(s.check.starts, height)
			for w := range sequence.Works(sub.Steps[sub.Decrypted():]) { // envelopes have their own limits
				in := period{w.Steps[0].Chain, starts}
				before := lost[in]
				lost[in] += costOfRelaySteps(w.Steps, paid)
				if lost[in] > most {
					s.fail("height %d: the relayers have lost %.0f wei on chain %s's bundles since the last start, and its budget is %.0f", height, lost[in], in.home, most)
				}
				if before <= holds*3/4 && lost[in] > holds*3/4 {
					s.count["budgets nearly spent"]++
				}
			}
		}
	}
}

func costOfRelaySteps(steps []sequence.Step, paid map[common.Hash]float64) (wei float64) {
	for _, st := range steps {
		if st.Relay {
			wei += paid[txHash(st.Transactions[0])]
		}
	}
	return wei
}

// paidIn returns the wei that each transaction of an agreed slot has cost its sender. Blocks that L1 took back have cost nothing.
func (s *sim) paidIn(o *operator, a *agreedSlot) map[common.Hash]float64 {
	paid := map[common.Hash]float64{}
	if !slices.ContainsFunc(a.subs, func(sub *sequence.Subblock) bool {
		return slices.ContainsFunc(sub.Steps, func(st sequence.Step) bool { return st.Relay })
	}) {
		return paid
	}
	for _, op := range a.subs[0].Openings {
		b := s.blockOn(o, op.Chain, op.ParentHash, a.subs[len(a.subs)-1])
		if b == nil || s.orphaned(a, op.Chain) {
			continue
		}
		receipts, err := o.engines[op.Chain].Receipts(bg, b.BlockHash)
		if err != nil {
			s.fail("receipts of block %s of chain %s: %v", b.ID(), op.Chain, err)
		}
		for i, r := range receipts {
			var tx types.Transaction
			if err := tx.UnmarshalBinary(b.Transactions[i]); err != nil {
				s.fail("block %s of chain %s: %v", b.ID(), op.Chain, err)
			}
			price := min(tx.GasFeeCap().Uint64(), enginefake.BaseFee+tx.GasTipCap().Uint64())
			paid[r.TxHash] = float64(r.GasUsed * price)
		}
	}
	return paid
}
