package backlog

import (
	"context"
	"fmt"
	"math/big"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// Lacks notes that the relayer could not pay for a relay on a chain, with a balance in wei.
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

// watchFunds reports a relayer whose balance is zero, or is still the one that did not suffice. One that relays only for
// bundles may never be needed, so it is watched from its first failure on.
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
	if (lacked != nil || s.cfg.Policy.Plain()) && s.Status().Member {
		ctx, cancel := context.WithTimeout(ctx, callTime)
		defer cancel()
		looked, err := s.Engine.Look(ctx, []engine.Sent{{Sender: s.cfg.Relayer}})
		if err != nil || len(looked.Transactions) != 1 || looked.Transactions[0].Balance == nil {
			return
		}
		balance := looked.Transactions[0].Balance
		s.cfg.Balance(s.id, balance)
		if balance.Sign() == 0 || lacked != nil && balance.Cmp(lacked) == 0 {
			text = fmt.Sprintf("the relayer has too little ether on chain %s, so this operator relays no messages there: send ether to %s", s.id, s.cfg.Relayer)
		} else {
			s.mu.Lock()
			if s.lacked == lacked { // no relay has failed meanwhile
				s.fundsIn = fundsEvery
			}
			s.mu.Unlock()
		}
	}
	s.cfg.Troubles.Report(trouble.Relayer, s.id.String(), text)
}
