package sim

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine/enginefake"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/lanetest"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/testflags"
)

// A greed is a tactic of senders who want more than they pay for. It draws bundles between two chains, and judges the agreed slots.
type greed func(s *sim, a, b sequence.ChainID) (draw func(user int, now *lane.State) *sequence.Bundle, judge func() error)

var greeds = []struct {
	name   string
	sealed bool
	greed
}{
	{"tips on its own chain", false, tipsElsewhere}, {"hides a low tip", true, tipsElsewhere},
	{"has the relayers pay", true, manyRelays}, {"holds chains briefly", true, briefHolds},
}

func (a *agreedSlot) steps() (all []sequence.Step) {
	for _, sub := range a.subs {
		all = append(all, sub.Steps...)
	}
	return all
}

func tipsElsewhere(s *sim, a, b sequence.ChainID) (func(int, *lane.State) *sequence.Bundle, func() error) {
	least, tips := pick[int64](s, 2, 1000, 1_000_000), map[string]int64{}
	s.plan.lane.fees.MinTips = map[uint64]uint64{uint64(a): uint64(least)}
	for _, o := range s.ops {
		o.engines[a].SetPolicy(enginefake.Policy{MinTip: least})
	}
	draw := func(user int, now *lane.State) *sequence.Bundle {
		tipping := func(chain sequence.ChainID, tip int64) sequence.BundleItem {
			raw := enginefake.Sign(accounts()[user].key, chain, &types.DynamicFeeTx{GasTipCap: big.NewInt(tip), GasFeeCap: big.NewInt(enginefake.BaseFee + tip)})
			tips[string(raw)] = tip
			return sequence.BundleItem{Chain: chain, Transaction: raw}
		}
		return &sequence.Bundle{Expiry: now.Now + 20, Items: []sequence.BundleItem{tipping(a, pick(s, 0, least-1, least)), tipping(b, pick(s, 0, 100*least))}}
	}
	return draw, func() error {
		err := errors.New("no bundle has run")
		for _, slot := range s.check.slots {
			for _, st := range slot.steps() {
				if tip := tips[string(st.Transactions[0])]; tip < least && st.Chain == a {
					return fmt.Errorf("%w: a tip of %d, where the least is %d", errGains, tip, least)
				}
				err = nil
			}
		}
		return err
	}
}

func manyRelays(s *sim, a, b sequence.ChainID) (func(int, *lane.State) *sequence.Bundle, func() error) {
	budget := pick(s, 2, 3, 4)
	s.plan.lane.fees.SlotGas = uint64(budget) * envelope.RelayGas
	draw := func(user int, now *lane.State) *sequence.Bundle {
		bundle := &sequence.Bundle{Expiry: now.Now + 20}
		for nonce := range uint64(1 + s.rng.Intn(budget)) {
			bundle.Items = append(bundle.Items, sequence.BundleItem{Chain: a, Transaction: transaction(user, a, nonce, enginefake.Send(b))}, sequence.BundleItem{Chain: b})
		}
		return bundle
	}
	return draw, func() error {
		most := 0
		for _, slot := range s.check.slots {
			most = max(most, len(slices.DeleteFunc(slot.steps(), func(st sequence.Step) bool { return !st.Relay })))
		}
		if most > budget {
			return fmt.Errorf("%w: %d relays in a slot, for a budget of %d", errGains, most, budget)
		} else if most == 0 {
			return errors.New("nothing was relayed")
		}
		return nil
	}
}

func briefHolds(s *sim, a, b sequence.ChainID) (func(int, *lane.State) *sequence.Bundle, func() error) {
	s.plan.storm += 50 * time.Second
	for _, o := range s.ops {
		o.settings.failsafe = true // so that no leader runs them
	}
	draw := func(user int, now *lane.State) *sequence.Bundle {
		items := []sequence.BundleItem{{Chain: a, Transaction: transaction(user, a, 0, enginefake.Send(b))}, {Chain: b}}
		return &sequence.Bundle{Expiry: now.Now + pick[sequence.Slot](s, 3, 4)*now.Pace, Items: items}
	}
	return draw, func() error {
		for _, chain := range []sequence.ChainID{a, b} {
			blocks, held := 0, 0
			for _, slot := range s.check.slots {
				if sub := slot.subs[0]; sub.Result(chain).Chain != 0 {
					if blocks++; sub.Lane != nil && len(sub.Lane.Verdicts) > 0 {
						held++
					}
				}
			}
			if 10*held > blocks {
				return fmt.Errorf("%w: %d of %d blocks of chain %s were held", errGains, held, blocks, chain)
			} else if held == 0 {
				return errors.New("no chain was held")
			}
		}
		return nil
	}
}

var errGains = errors.New("the senders gain")

// runGreed has only the tactic's traffic, in the first set from a seed on whose chains have unequal block times.
func runGreed(seed int64, version uint64, sealed bool, tactic greed) error {
	s := drawSim(seed*families, nil, variety{})
	a, b := s.ids[0], s.ids[len(s.ids)-1]
	if s.rollups[a].BlockTime+s.rollups[b].BlockTime != 3 || s.plan.subblocks > 1 || len(s.ops) > 4 {
		return runGreed(seed+1, version, sealed, tactic)
	}
	s.plan.faults, s.plan.lane, s.plan.amendment = faults{}, lanePlan{on: true}, amendment{subblocks: 1, version: version}
	s.plan.storm, s.plan.calm, s.traffic.stopped = 25*time.Second, 3*time.Second, true
	draw, judge := tactic(s, a, b)
	for sent := 0; sent < 4*int(s.plan.storm.Seconds()); sent++ {
		s.schedule(time.Second+time.Duration(sent)*time.Second/4, nil, func() {
			at, user := pick(s, s.ops...), firstSender+sent%(lastSender-firstSender)
			if _, state, err := at.lane.Key(); err == nil {
				bundle := draw(user, state)
				b := &sentBundle{bundle: bundle, hash: bundle.Hash()}
				if sealed {
					b.envelope = lanetest.Seal(state, bundle, accounts()[user].key)
				}
				s.schedule(s.now, at, func() { at.submit(b) })
			}
		})
	}
	if err := s.run(); err != nil {
		return err
	}
	return judge()
}

func TestGreedySenders(t *testing.T) {
	for _, g := range greeds {
		t.Run(g.name, func(t *testing.T) {
			for _, seed := range testflags.Seeds(2) {
				require.NoError(t, runGreed(100*seed, protocol.Highest(), g.sealed, g.greed), "seed %d", seed)
			}
			if g.sealed {
				require.ErrorIs(t, runGreed(0, protocol.V3, true, g.greed), errGains, "version 3 lacks the rule")
			}
		})
	}
}
