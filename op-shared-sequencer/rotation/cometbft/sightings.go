package cometbft

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A leader can show one subblock to some operators and another one to the rest, so that neither is agreed on. A node
// therefore sends its peers the header of each proposal that it has seen fail. They compare it with the proposals that they
// have seen themselves, and neither keep it nor pass it on. Only evidence is flooded, and the pool bounds that.

// The first byte of a message of kindSighting.
const (
	sightedHeader   = byte(0)
	sightedEvidence = byte(1)
	sightedVote     = byte(2) // see lastvotes.go
)

// observe looks for equivocation. The subblock's signer is an operator.
func (a *app) observe(signed *operators.SignedSubblock, leader common.Address) {
	a.found(a.evidence.Observe(signed))
	header := signed.Header()
	if before := a.unagreed; before != nil && *before != header {
		if data, err := rlp.EncodeToBytes(before); err == nil {
			a.share(sightedHeader, data)
		}
	}
	a.unagreed = nil
	if !a.own(leader) {
		a.unagreed = &header
	}
}

// own says whether an operator is this node's. A node does not testify against it.
func (a *app) own(operator common.Address) bool {
	return a.signer != nil && a.signer.Address() == operator
}

// found reports what the evidence pool has returned, and sends new evidence to the peers.
func (a *app) found(e *operators.Evidence, err error) {
	if e != nil {
		leader, _ := e.Check(a.setID)
		a.log.Error("Operator signed two subblocks for one height", "operator", leader, "height", e.Height, "view", e.View, "one", e.Hashes[0], "other", e.Hashes[1])
		if !a.own(leader) {
			a.share(sightedEvidence, e.Encode())
		}
	}
	if err != nil {
		a.log.Error("Evidence cannot be stored", "err", err)
	}
}

func (a *app) sharesSightings() bool { return a.current().nextVersion() >= protocol.V2 }

func (a *app) share(what byte, data []byte) {
	if a.sharesSightings() {
		_ = a.broadcast(kindSighting, append([]byte{what}, data...)) // it fails only for long messages
	}
}

// takeSighting handles a peer's message. It never returns nil, because found has passed on what is new. Nor does it return
// ErrKnown: a leader could then make nodes ignore a header, by sending it to them before the other proposal.
func (a *app) takeSighting(data []byte) error {
	if len(data) == 0 {
		return fmt.Errorf("%w: an empty sighting", ErrGarbage)
	}
	var e *operators.Evidence
	var err error
	switch data[0] {
	case sightedHeader:
		e, err = a.takeHeader(data[1:])
	case sightedEvidence:
		e, err = a.takeEvidence(data[1:])
	}
	if err != nil && !errors.Is(err, operators.ErrEvidence) {
		return fmt.Errorf("%w: sighting: %w", ErrGarbage, err)
	}
	a.found(e, err)
	return ErrNotNow
}

func (a *app) takeHeader(data []byte) (*operators.Evidence, error) {
	h := new(operators.Header)
	if err := rlp.DecodeBytes(data, h); err != nil {
		return nil, err
	}
	return a.evidence.Compare(h)
}

func (a *app) takeEvidence(data []byte) (*operators.Evidence, error) {
	e, err := operators.DecodeEvidence(data)
	if err != nil {
		return nil, err
	}
	leader, err := e.Check(a.setID)
	if err != nil {
		return nil, err
	}
	s := a.current()
	_, member := s.set.Operator(leader)
	if !member && !slices.ContainsFunc(s.now.Validators, func(v *types.Validator) bool { return s.leads(voter(v.Address), leader) }) {
		return nil, nil // strangers could fill the pool
	}
	return a.evidence.Add(e)
}

// evidenceMessages returns one piece of evidence against each operator, for a peer that connects.
func (a *app) evidenceMessages() (msgs [][]byte) {
	if !a.sharesSightings() {
		return nil
	}
	sent := map[common.Address]bool{}
	for _, e := range a.evidence.List().Subblocks {
		if !sent[e.Leader] && !a.own(e.Leader) {
			sent[e.Leader] = true
			msgs = append(msgs, append([]byte{kindSighting, sightedEvidence}, e.Encode()...))
		}
	}
	return msgs
}
