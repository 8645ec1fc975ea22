package executor

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/superchain/ethbridge"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SetEtherHold has Leading refuse, by RuleLockbox, a transaction that relays ether to a chain while hold has an error for that
// chain. As with SetFailsafe, blocks of other leaders may have such transactions.
func (x *Executor) SetEtherHold(hold func(sequence.ChainID) error) { x.etherHold.Store(&hold) }

// EtherHold says why this operator relays no ether to a chain, or nil.
func (s *Slot) EtherHold(chain sequence.ChainID) error {
	if hold := s.x.etherHold.Load(); hold != nil {
		return (*hold)(chain)
	}
	return nil
}

// CheckEther is the part of Leading's policy that follows SetEtherHold. It changes nothing. Its error is a *MessageError.
func (s *Slot) CheckEther(chain sequence.ChainID, txs []Tx) error {
	for i := range txs {
		if held := s.heldEther(chain, &txs[i]); held != nil {
			return held
		}
	}
	return nil
}

// heldEther goes by the bridge's log, so it does not matter who has called the messenger.
func (s *Slot) heldEther(chain sequence.ChainID, tx *Tx) *MessageError {
	arrival := slices.IndexFunc(tx.Logs, ethbridge.Arrives)
	if arrival < 0 {
		return nil
	}
	why := s.EtherHold(chain)
	if why == nil {
		return nil
	}
	tx.decode()
	bad := refuse(RuleLockbox, "it relays ether, and %v", why).at(chain, s.slot, tx.Hash, uint32(tx.Logs[arrival].Index), nil)
	for _, l := range tx.logs[:arrival] { // the last one has brought it
		if l.Executes != nil {
			bad.Message = *l.Executes
		}
	}
	return bad
}
