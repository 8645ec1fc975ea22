package backlog

import (
	"context"
	"fmt"
	"math/big"
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Lacks notes that the relayer could not pay for a relay or a carrier on a chain, with a balance in wei.
func (b *Backlog) Lacks(chain sequence.ChainID, balance *big.Int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.byID[chain]; s != nil {
		s.lacked = balance
		s.fundsIn = 0
	}
}

// fundsEvery is the number of rounds between two looks at a balance that suffices.
const fundsEvery = 15

// IsDust says whether a balance in wei is as good as none: it does not pay for a million gas at 0.1 gwei.
func IsDust(balance *big.Int) bool { return balance.Cmp(big.NewInt(1e14)) < 0 }

// needsRelayer says whether bundles and remote calls can need the relayer on the chain, whatever the policy for plain messages is.
func (s *source) needsRelayer() bool {
	neighbour := func(other *source) bool { return other != s && !s.cfg.Sets.Apart(other.id, s.id) }
	return s.Rollup.IsLagoon(s.Status().Head.Time) && slices.ContainsFunc(s.sources, neighbour)
}

// watchFunds reports a relayer whose balance is dust, or is still the one that did not suffice.
func (s *source) watchFunds(ctx context.Context) {
	s.mu.Lock()
	lacked := s.lacked
	s.fundsIn--
	due := s.fundsIn <= 0
	s.mu.Unlock()
	if !due {
		return
	}
	text := ""
	balanceMatters := lacked != nil || s.cfg.Policy.Plain() || s.needsRelayer()
	if balanceMatters && s.Status().Member {
		ctx, cancel := context.WithTimeout(ctx, callTime)
		defer cancel()
		looked, err := s.Engine.Look(ctx, []engine.Sent{{Sender: s.cfg.Relayer}})
		if err != nil || len(looked.Transactions) != 1 || looked.Transactions[0].Balance == nil {
			return
		}
		balance := looked.Transactions[0].Balance
		s.cfg.Balance(s.id, balance)
		if IsDust(balance) || lacked != nil && balance.Cmp(lacked) == 0 {
			text = fmt.Sprintf("the relayer has too little ether on chain %s, so this operator leads without relays and remote calls there: send ether to %s", s.id, s.cfg.Relayer)
		} else {
			s.mu.Lock()
			if s.lacked == lacked { // no relay has failed meanwhile
				s.fundsIn = fundsEvery
			}
			s.mu.Unlock()
		}
	}
	if s.cfg.Troubles.Report(trouble.Relayer, s.id.String(), text) && text != "" {
		s.cfg.Log.Warn("The relayer has too little ether", "chain", s.id, "relayer", s.cfg.Relayer)
	}
}
