package signing

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// A leader can show one subblock to some operators and another one to the rest, so that neither is agreed on. A node
// therefore sends its peers the header of each proposal that it has seen fail. They compare it with the proposals that they
// have seen themselves, and neither keep it nor pass it on. Only evidence is flooded, and the pool bounds that.

// The first byte of a message of the kind gossip.Sighting.
const (
	sightedHeader    = byte(0)
	sightedEvidence  = byte(1)
	sightedVote      = byte(2) // see lastvotes.go
	sightedStatement = byte(3) // see conflicts.go
)

// Witness compares what this node and its peers have seen operators sign.
type Witness struct {
	Evidence *operators.EvidencePool

	guard        *Guard
	certificates *Certificates
	reactor      *gossip.Reactor
	presence     *gossip.Presence
	state        func() *agreed.State
	log          log.Logger

	unagreed  *operators.Header // of the newest proposal, until it is agreed on; only CometBFT's goroutine uses it
	lastVotes lastVotes
	conflicts conflicts
}

// OpenWitness opens a node's evidence.
func OpenWitness(c *Certificates, r *gossip.Reactor, p *gossip.Presence) (*Witness, error) {
	cfg := &c.guard.cfg
	pool, err := operators.NewEvidencePool(filepath.Join(cfg.Dir, EvidenceFile), cfg.Genesis.ID(), operators.EvidenceLimits{})
	return &Witness{Evidence: pool, guard: c.guard, certificates: c, reactor: r, presence: p, state: c.state, log: cfg.Log}, err
}

// Row is that of sightings. It is not flooded: a leader could make nodes ignore a header, by sending it to them before the other proposal.
func (w *Witness) Row() gossip.Row {
	return gossip.Row{Kind: gossip.Sighting, Public: true, Urgent: w.takeVote, Handle: w.take, Welcome: w.evidenceMessages}
}

// Agreed takes an agreed block with its votes, before the ledger has it: such a height is not repeated after a crash.
func (w *Witness) Agreed(s *agreed.State, b *agreed.Block, seen *types.Commit) {
	w.Observe(s, b) // the leader may have proposed another one here
	w.unagreed = nil
	w.guard.sawBlock(b, seen)
	w.lastVotes.noteCommit(seen)
	for _, m := range b.Evidence {
		operator, ok := s.Convicts(m)
		if !ok {
			continue
		}
		w.record(operators.VoteEvidence{
			Kind: m.Type.String(), Operator: operator, Address: common.BytesToAddress(m.Validator.Address),
			Height: uint64(m.Height), Time: uint64(m.Time.Unix()), Power: uint64(m.Validator.Power),
		})
	}
}

func (w *Witness) record(v operators.VoteEvidence) {
	w.log.Error("Operator voted twice", "operator", v.Operator, "kind", v.Kind, "height", v.Height)
	if err := w.Evidence.AddVotes(v); err != nil {
		w.log.Error("Evidence cannot be stored", "err", err)
	}
}

// Observe looks for equivocation in a proposed block.
func (w *Witness) Observe(s *agreed.State, b *agreed.Block) {
	signed, leader := b.Signed, b.Leader
	if !s.Leads(b.Creator, leader) {
		return
	}
	w.found(w.Evidence.Observe(signed))
	header := signed.Header()
	if before := w.unagreed; before != nil && *before != header {
		if data, err := rlp.EncodeToBytes(before); err == nil {
			w.share(sightedHeader, data)
		}
	}
	w.unagreed = nil
	if !w.guard.Own(leader) {
		w.unagreed = &header
	}
}

// found reports what the evidence pool has returned, and sends new evidence to the peers. A node does not testify against
// its own operator.
func (w *Witness) found(e *operators.Evidence, err error) {
	if e != nil {
		leader, _ := e.Check(w.state().Set.ID())
		w.log.Error("Operator signed two subblocks for one height", "operator", leader, "height", e.Height, "view", e.View, "one", e.Hashes[0], "other", e.Hashes[1])
		if !w.guard.Own(leader) {
			w.share(sightedEvidence, e.Encode())
		}
	}
	if err != nil {
		w.log.Error("Evidence cannot be stored", "err", err)
	}
}

func (w *Witness) sharesSightings() bool { return w.state().NextVersion() >= protocol.V2 }

func (w *Witness) share(what byte, data []byte) {
	if w.sharesSightings() {
		_ = w.reactor.Broadcast(gossip.Sighting, append([]byte{what}, data...)) // it fails only for long messages
	}
}

func (w *Witness) take(from p2p.Peer, data []byte) error {
	if len(data) == 0 {
		return fmt.Errorf("%w: an empty sighting", gossip.ErrGarbage)
	}
	var e *operators.Evidence
	var err error
	switch data[0] {
	case sightedHeader:
		e, err = w.takeHeader(data[1:])
	case sightedEvidence:
		e, err = w.takeEvidence(data[1:])
	case sightedStatement:
		err = w.takeStatement(from, data[1:])
	}
	if err != nil && !errors.Is(err, operators.ErrEvidence) {
		return fmt.Errorf("%w: sighting: %w", gossip.ErrGarbage, err)
	}
	w.found(e, err)
	return nil
}

func (w *Witness) takeHeader(data []byte) (*operators.Evidence, error) {
	h := new(operators.Header)
	if err := rlp.DecodeBytes(data, h); err != nil {
		return nil, err
	}
	return w.Evidence.Compare(h)
}

func (w *Witness) takeEvidence(data []byte) (*operators.Evidence, error) {
	e, err := operators.DecodeEvidence(data)
	if err != nil {
		return nil, err
	}
	leader, err := e.Check(w.state().Set.ID())
	if err != nil {
		return nil, err
	}
	s := w.state()
	_, member := s.Set.Operator(leader)
	if !member && !slices.ContainsFunc(s.Now.Validators, func(v *types.Validator) bool { return s.Leads(agreed.Voter(v.Address), leader) }) {
		return nil, nil // strangers could fill the pool
	}
	return w.Evidence.Add(e)
}

// evidenceMessages returns one piece of evidence against each operator, for a peer that connects.
func (w *Witness) evidenceMessages() (msgs [][]byte) {
	if !w.sharesSightings() {
		return nil
	}
	sent := map[common.Address]bool{}
	for _, e := range w.Evidence.List().Subblocks {
		if !sent[e.Leader] && !w.guard.Own(e.Leader) {
			sent[e.Leader] = true
			msgs = append(msgs, append([]byte{sightedEvidence}, e.Encode()...))
		}
	}
	return msgs
}
