package lane

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Fees returns what decrypted bundles are held to, nil before protocol version 4. An operator that is alone has no minimum
// tips there: nobody repeats its attempts, so it goes by its engines'.
func (l *Lane) Fees() *protocol.Fees {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.params.Version < protocol.V4 {
		return nil
	}
	fees := l.params.Fees()
	if l.cfg.Set == (common.Hash{}) && len(l.members) == 1 {
		fees.MinTips = nil
	}
	return &fees
}

// relayGas is the most that an envelope's messages may use.
func relayGas(e *envelope.Envelope) uint64 {
	if len(e.Chains) == 1 {
		return 0
	}
	return (e.Gas - 1) / envelope.RelayGas * envelope.RelayGas
}

// withinBudget says whether an envelope's relays fit into a slot, behind some entries. That is decided when it is listed: once it is
// read, strangers must not be able to make it fail. The first always fits. Error: errNoRoom.
func (l *Lane) withinBudget(st *Step, before []Entry, e *envelope.Envelope) error {
	if st.sub.Protocol() < protocol.V4 || relayGas(e) == 0 {
		return nil
	}
	var taken uint64
	for i := range before {
		if !before[i].settled || !st.sub.Last() {
			taken += relayGas(before[i].Envelope)
		}
	}
	if most := l.params.Fees().SlotGas; taken > 0 && taken+relayGas(e) > most {
		return fmt.Errorf("%w: with bundle %s, envelopes' relays could use more than %d gas", errNoRoom, e.Bundle, most)
	}
	return nil
}
