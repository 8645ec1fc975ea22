package lineup

import (
	"slices"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Ended implements Listener. It excuses a lost try, and the rounds that begin after it before any slot is due.
func (t *Table) Ended(round Round) (excused bool) {
	t.lastRound = round
	upcoming, late := t.schedule()
	excused = !round.Agreed && (t.roundIsEarly || t.wasTry(round.Lost, late))
	t.roundIsEarly = excused && !t.slotIsDue(upcoming)
	led := slices.ContainsFunc(t.rows, func(r *row) bool { return r.Self && r.Voter == round.Leader })
	if led && len(t.rows) > 1 {
		t.turnSpentOnTry = excused
	}
	if round.Agreed {
		return false
	}
	if t.slotIsDue(upcoming) {
		t.noteLostTurn(round.Leader)
	}
	if round.Lost != nil {
		t.noteLostProposal(round)
	}
	return excused
}

// chainsToVerify returns the chains on which a voter has to build in order to vote for a subblock.
func (t *Table) chainsToVerify(sub *sequence.Subblock) []*chain {
	return t.where(func(c *chain) bool {
		seal, sealed := sub.Seal(c.ID)
		deferred := sealed && seal.Deferred()
		return includes(sub, c) && !deferred
	})
}

func includes(sub *sequence.Subblock, c *chain) bool { return sub.Result(c.ID).Chain == c.ID }

// wasTry says whether a proposal had only chains that the others go on without. To a node that has never proposed a disputed
// chain, such as a follower, that chain is merely late.
func (t *Table) wasTry(sub *sequence.Subblock, late []*chain) bool {
	if sub == nil {
		return false
	}
	group := t.chainsToVerify(sub)
	punctual := func(c *chain) bool { return t.alive(c) && !slices.Contains(late, c) }
	return len(group) > 0 && !slices.ContainsFunc(group, punctual)
}

func (t *Table) noteLostTurn(leader Voter) {
	record := &t.rowOf(leader).asLeader
	if record.lostLastTurn {
		record.divergent = t.newMark()
	}
	record.lostLastTurn = true
}

func (t *Table) noteLostProposal(round Round) {
	group := t.chainsToVerify(round.Lost)
	for _, c := range group {
		c.tries.anyLost = t.now
	}
	if !round.Own { // another leader could show its proposal to few voters, to get the rest struck
		return
	}
	for _, c := range group {
		if c.Ready && !t.alive(c) {
			c.tries.backOff(t.now)
		}
	}
	for _, r := range t.rows {
		refused := !r.Self && !round.Prevotes[r.Voter]
		if refused && !slices.ContainsFunc(group, r.isKnownToLack) {
			t.strikeAll(r, group, round.Lost.Index == 0)
		}
	}
}

// isKnownToLack says that a chain explains why the operator has refused a proposal.
func (r *row) isKnownToLack(c *chain) bool {
	return c.Off || !r.lists(c.ID) || r.strikes[c.ID].loss.exists()
}

// strikeAll strikes a whole group, because a vote does not say which chain it objects to. Tries of single chains find that out.
func (t *Table) strikeAll(r *row, group []*chain, ofOpening bool) {
	for _, c := range group {
		lost := t.newLoss(c)
		if t.holds(r.asVoter.suspect) {
			lost = t.lossWithoutGrace()
		}
		r.strikes[c.ID] = strike{loss: lost, ofOpening: ofOpening}
		r.asVoter.uncounted = lost
	}
}

// Failed removes a chain from all rows, because it has made this operator's own build fail. If that is certain to happen again,
// there is no grace.
func (t *Table) Failed(id sequence.ChainID, certain bool) {
	switch c := t.chain(id); {
	case c == nil:
	case certain && t.inEffect(c.failure.loss):
		c.tries.backOff(t.now)
	case certain:
		c.failure.loss = t.lossWithoutGrace()
	default:
		c.failure.count++
		if !c.failure.loss.exists() {
			c.failure.loss = t.newLoss(c)
		}
		c.tries.ownLost = t.now
		c.tries.rest = limits.FirstRest
	}
}

// Offered notes that a leader has proposed the finished block of a chain that is set aside.
func (t *Table) Offered(id sequence.ChainID) {
	if c := t.chain(id); c != nil {
		c.tries.anyLost = t.now
	}
}

// Outvoted strikes a chain from this operator's own row: the set has agreed on a block that it would have built otherwise.
func (t *Table) Outvoted(id sequence.ChainID) {
	for _, r := range t.rows {
		if r.Self {
			r.strikes[id] = strike{loss: t.lossWithoutGrace(), ofOpening: true}
			r.voteAwaited = false
		}
	}
}

// Agreed takes in a committed subblock.
func (t *Table) Agreed(sub *sequence.Subblock) {
	group := t.where(func(c *chain) bool { return includes(sub, c) })
	// Blocks that are made in the background go on while all other chains are stalled.
	if slices.ContainsFunc(group, func(c *chain) bool { return !c.Off }) {
		if sub.Index == 0 {
			t.noteOpening(uint64(sub.Slot), group)
		}
		t.lastCommit = t.now
	}
	t.noteBuilt(sub)
	t.moveHeads(sub, group)
	t.lastSubblock = sub
	t.countPrevotes()
	t.rowOf(t.lastRound.Leader).asLeader.lostLastTurn = false
}

// noteOpening takes in what a slot's chains say about the other operators' tables.
func (t *Table) noteOpening(slot uint64, group []*chain) {
	omitted := t.where(func(c *chain) bool { return c.next() == slot && !slices.Contains(group, c) })
	tolerated := t.lenient() && slices.ContainsFunc(omitted, func(c *chain) bool { return t.couldJoin(group, c) })
	stalled := t.Stalled()
	for _, r := range t.rows {
		switch leads := r.Voter == t.lastRound.Leader; {
		case tolerated && (leads || stalled): // the leniency has to outlast this commit, or each slot would need a stall
			r.asLeader.divergent = t.newMark()
		case leads && len(group) == len(t.chains):
			r.asLeader.divergent = mark{}
		}
	}
	t.lastSlotSplit = len(omitted) > 0
	if t.lastSlotSplit {
		t.endGrace(slices.Concat(omitted, group))
	}
}

// endGrace is for chains that the set has stopped waiting for.
func (t *Table) endGrace(chains []*chain) {
	for _, c := range chains {
		if !c.Ready {
			c.absence.loss = t.lossWithoutGrace()
		}
		for _, r := range t.rows {
			if _, unlisted := r.unlisted[c.ID]; unlisted {
				r.unlisted[c.ID] = t.lossWithoutGrace()
			}
		}
	}
}

func (t *Table) noteBuilt(sub *sequence.Subblock) {
	for _, c := range t.chainsToVerify(sub) {
		c.lastBuilt = t.now
		if !c.Ready && sub.Index == 0 {
			c.absence.builtByOthers = true
		}
		if sub.Last() {
			c.failure = failure{}
			c.tries.rest = 0
			c.spendTurn(t.now)
		}
	}
}

func (t *Table) moveHeads(sub *sequence.Subblock, group []*chain) {
	for _, c := range group {
		if sub.Last() {
			c.moveHead(uint64(sub.Slot), t.now)
			c.headKnown = true
			c.Agreed = uint64(sub.Slot)
		}
		// Waiting for chains does not explain such a delay, so it uses up no chain's grace.
		setCatchesUp := len(group) == len(t.chains) && t.now.Sub(c.due) > 2*t.grace
		if setCatchesUp {
			c.due = t.now
		}
	}
}

func (t *Table) countPrevotes() {
	for _, r := range t.rows {
		inFavour, voted := t.lastRound.Prevotes[r.Voter]
		r.voteAwaited = !voted
		if inFavour {
			t.liftStrikes(r)
		}
	}
}

// liftStrikes takes back those that a vote for the newest subblock refutes.
func (t *Table) liftStrikes(r *row) {
	for _, c := range t.chainsToVerify(t.lastSubblock) {
		if t.lastSubblock.Index == 0 || !r.strikes[c.ID].ofOpening {
			delete(r.strikes, c.ID)
		}
	}
	r.voteAwaited = false
	if len(r.strikes) == 0 {
		r.asVoter.uncounted = loss{}
	}
}
