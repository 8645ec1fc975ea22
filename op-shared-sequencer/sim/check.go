package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/ethereum-optimism/optimism/op-service/eth"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// checker knows what was decided. Everything that operators do is compared with it.
type checker struct {
	decided []*decision
	slots   []*agreedSlot
	open    *agreedSlot
	builds  map[place][]*agreedSlot
	votes   map[signedVote]common.Hash
	signed  map[signedView]common.Hash
	members []membersFrom
	derived map[uint64]*derived // by height, the first
	starts  []uint64            // how many heights were decided at each start of a process
}

// membersFrom are the chains that take part after a height.
type membersFrom struct {
	height uint64
	ids    []sequence.ChainID
}

// place is where a block goes.
type place struct {
	chain  sequence.ChainID
	parent common.Hash
}

type agreedSlot struct {
	height uint64 // of its last subblock
	subs   []*sequence.Subblock
}

type signedVote struct {
	from   int
	height uint64
	round  int
	kind   voteKind
}

type signedView struct {
	from   int
	height uint64
	view   common.Hash
}

func (k *checker) init(ids []sequence.ChainID) {
	k.builds, k.votes, k.signed = map[place][]*agreedSlot{}, map[signedVote]common.Hash{}, map[signedView]common.Hash{}
	k.members = []membersFrom{{0, ids}}
	k.derived = map[uint64]*derived{}
}

// checkVote: an operator does not vote twice in a round.
func (s *sim) checkVote(o *operator, v *vote) {
	key := signedVote{v.from, v.height, v.round, v.kind}
	if was, ok := s.check.votes[key]; ok && was != v.id {
		s.fail("operator %d gave two %ss at height %d round %d: %s and %s", o.index, v.kind, v.height, v.round, was, v.id)
	}
	s.check.votes[key] = v.id
}

// checkSigned: a leader does not sign two subblocks for one height and view.
func (s *sim) checkSigned(o *operator, v *value, view common.Hash) {
	key := signedView{o.index, v.height, view}
	if was, ok := s.check.signed[key]; ok && was != v.id {
		s.fail("operator %d signed two subblocks for height %d and view %s: %s and %s", o.index, v.height, view, was, v.id)
	}
	s.check.signed[key] = v.id
	s.count["subblocks signed"]++
}

// checkDecision: all operators decide the same at a height, and what is decided is one sequence.
func (s *sim) checkDecision(o *operator, d *decision) {
	k := &s.check
	if d.height <= uint64(len(k.decided)) {
		if was := k.decided[d.height-1]; was.value.id != d.value.id {
			s.fail("height %d: operator %d decides %s, others %s", d.height, o.index, describe(d.value), describe(was.value))
		}
		return
	}
	if d.height != uint64(len(k.decided))+1 {
		s.fail("operator %d decides height %d, the newest of the others is %d", o.index, d.height, len(k.decided))
	}
	k.decided = append(k.decided, d)
	s.count["heights"]++
	sub := o.decode(d.value)
	if sub == nil {
		s.fail("height %d: garbage was decided", d.height)
	}
	s.checkLane(o, d, sub)
	s.checkEndings(d, sub)
	if sub.Index == 0 {
		s.checkAbandoned(d.height)
		s.checkOpenings(d.height, sub)
		if s.discordant() && s.ops[d.value.leader].settings.chains[sub.Openings[0].Chain] == slowClient && len(sub.Openings) == 1 {
			s.count["blocks of slow clients"]++
		}
		k.open = &agreedSlot{}
	}
	if k.open == nil || uint64(len(k.open.subs)) != sub.Index || (sub.Index > 0 && k.open.subs[sub.Index-1].Hash() != sub.Parent) {
		s.fail("height %d: subblock %d of slot %d does not follow what was decided before", d.height, sub.Index, sub.Slot)
	}
	k.open.subs = append(k.open.subs, sub)
	s.checkSizes()
	if sub.Last() {
		s.sealed(d.height, sub.Slot)
	}
}

// checkAbandoned: a slot that is not complete is only given up if L1 took back one of its L1 origins, or has
// overruled its only chain.
func (s *sim) checkAbandoned(height uint64) {
	open := s.check.open
	if open == nil {
		return
	}
	s.count["slots abandoned"]++
	openings := open.subs[0].Openings
	ownersAlone := len(openings) == 1 && openings[0].Chain == s.plan.owner.chain
	if !s.orphaned(open, 0) && !ownersAlone {
		s.fail("height %d: slot %d is given up with %d subblocks agreed on, and its L1 origins are valid", height, open.subs[0].Slot, len(open.subs))
	}
}

// checkOpenings: a slot opens blocks of chains that take part, on parents that have no valid block yet, as derivation
// would make them.
func (s *sim) checkOpenings(height uint64, sub *sequence.Subblock) {
	for _, op := range sub.Openings {
		if !slices.Contains(s.membersAt(height-1), op.Chain) {
			s.fail("height %d: slot %d has a block of chain %s, which does not take part", height, sub.Slot, op.Chain)
		}
		if why := s.wrongOpening(&op, sub.Slot); why != "" {
			s.fail("height %d: slot %d opens a block of chain %s on %s that derivation would not take: %s", height, sub.Slot, op.Chain, op.Parent(), why)
		}
		for _, was := range s.check.builds[place{op.Chain, op.ParentHash}] {
			if !s.orphaned(was, op.Chain) {
				s.fail("height %d: slot %d has a block of chain %s on %s, as height %d, whose L1 origin is valid", height, sub.Slot, op.Chain, op.Parent(), was.height)
			}
		}
	}
}

// sealed notes that the open slot is complete. Changes of the chains are in force after their slot.
func (s *sim) sealed(height uint64, slot sequence.Slot) {
	k := &s.check
	k.open.height = height
	s.count["slots"]++
	for _, op := range k.open.subs[0].Openings {
		at := place{op.Chain, op.ParentHash}
		k.builds[at] = append(k.builds[at], k.open)
	}
	k.slots = append(k.slots, k.open)
	k.open = nil
	if c := s.plan.changes; len(c) > 0 && slot >= c[0].slot {
		s.count["changes of the chains"]++
		k.members = append(k.members, membersFrom{height, c[0].members})
		s.plan.changes = c[1:]
	}
}

// orphaned says whether the L1 origin of a chain's block in a slot is gone, or of any chain's if chain is 0.
func (s *sim) orphaned(a *agreedSlot, chain sequence.ChainID) bool {
	return slices.ContainsFunc(a.subs[0].Openings, func(o sequence.Opening) bool {
		return (chain == 0 || o.Chain == chain) && !s.l1.canonical(o.L1Origin)
	})
}

// checkDelivered: a block that a driver receives has what an agreed slot says, and is in the ledger before.
func (s *sim) checkDelivered(d *driver, env *eth.ExecutionPayloadEnvelope, ref eth.L2BlockRef) {
	if d.o.lies != nil {
		return
	}
	p := env.ExecutionPayload
	at := place{d.id, p.ParentHash}
	var errs []string
	found := false
	for _, a := range s.check.builds[at] {
		if err := a.projection(d.id, env); err != nil {
			errs = append(errs, err.Error())
		} else {
			found = true
		}
	}
	if !found {
		s.fail("operator %d, chain %s: block %s is delivered, and is no agreed one: %v", d.o.index, d.id, ref, errs)
	}
	if !d.o.log.Builds(d.id, p.ParentHash) {
		s.fail("operator %d, chain %s: block %s is delivered, and is not in the ledger", d.o.index, d.id, ref)
	}
	s.count["blocks delivered"]++
}

// projection says what is wrong with a block for the slot.
func (a *agreedSlot) projection(chain sequence.ChainID, env *eth.ExecutionPayloadEnvelope) error {
	p := env.ExecutionPayload
	last := a.subs[len(a.subs)-1]
	if uint64(p.Timestamp) != uint64(last.Slot) {
		return fmt.Errorf("height %d: slot %d, the block is at %d", a.height, last.Slot, p.Timestamp)
	}
	var want [][]byte
	for _, o := range a.subs[0].Openings {
		if o.Chain == chain {
			want = append(want, o.Deposits...)
		}
	}
	var refunds []types.GasRefund
	for _, sub := range a.subs {
		for _, st := range sub.Steps {
			if st.Chain != chain {
				continue
			}
			if st.Rebate() > 0 {
				refunds = append(refunds, types.GasRefund{Index: uint64(len(want)), Gas: rebateGas})
			}
			want = append(want, st.Transactions...)
		}
	}
	if len(refunds) > 0 {
		raw, err := sequence.PostExec(uint64(p.BlockNumber), refunds)
		if err != nil {
			return err
		}
		want = append(want, raw)
	}
	if len(want) != len(p.Transactions) {
		return fmt.Errorf("height %d: %d transactions, the block has %d", a.height, len(want), len(p.Transactions))
	}
	for i := range want {
		if !bytes.Equal(want[i], p.Transactions[i]) {
			return fmt.Errorf("height %d: transaction %d differs", a.height, i)
		}
	}
	for _, seal := range last.Seals {
		if seal.Chain == chain && !seal.Deferred() && seal.BlockHash != p.BlockHash {
			return fmt.Errorf("height %d: sealed is %s", a.height, seal.BlockHash)
		}
	}
	return nil
}

// membersAt are the chains that take part after a height.
func (s *sim) membersAt(height uint64) []sequence.ChainID {
	k := &s.check
	i := len(k.members) - 1
	for k.members[i].height > height {
		i--
	}
	return k.members[i].ids
}
