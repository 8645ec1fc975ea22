package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/participant"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/lineup"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
)

// consensus is an operator's part in the agreement on one height. Package voting decides how it votes. This does what
// CometBFT's reactor, its log and its key do.
type consensus struct {
	o      *operator
	height uint64
	rules  *voting.Voter
	due    time.Duration // from its begin until its first round
	began  time.Duration

	// What has come of the height. Later rounds and other operators may need it.
	proposals map[int]*proposal
	values    map[common.Hash]*value
	votes     map[voteAt][]*vote
	later     []any // of the next height
}

type voteAt struct {
	round int
	kind  voteKind
}

func compareVotes(a, b voteAt) int {
	return cmp.Or(cmp.Compare(a.round, b.round), cmp.Compare(a.kind, b.kind))
}

func newConsensus(o *operator) *consensus { return &consensus{o: o} }

func (c *consensus) round() int { return c.rules.Round }

// proposer returns who leads a round of the present height.
func (c *consensus) proposer(round int) int {
	return slices.Index(c.o.s.voters, c.o.part.State().LeaderOf(int32(round)))
}

// resume begins the height after the newest decision. It takes in again what the log has of it.
func (c *consensus) resume() {
	c.enter(uint64(len(c.o.disk.decided)) + 1)
	for _, m := range c.o.disk.log {
		if m.vote != nil {
			c.addVote(m.vote)
		}
		c.rules.Take(m.Message)
	}
	c.rules.Begin()
	c.settle()
}

// enter forgets the height before.
func (c *consensus) enter(height uint64) {
	c.o.disk.begin(height)
	c.height, c.due, c.began = height, 0, c.o.s.now
	c.rules = voting.Weighted(c.o.index, c.o.s.powers(c.o.part.State()), c)
	c.proposals, c.values, c.votes = map[int]*proposal{}, maps.Clone(c.o.disk.values), map[voteAt][]*vote{}
}

const (
	lead           = 350 * time.Millisecond // how long before a subblock is due its height begins
	proposeTimeout = lead + 250*time.Millisecond
	voteTimeout    = 120 * time.Millisecond
)

// next begins the height after one that was committed. Its first round begins when its subblock is due.
func (c *consensus) next(votes []*vote) {
	c.o.hear(votes...)
	later := c.later
	c.later = nil
	c.enter(c.height + 1)
	c.o.part.MayLead(c.height)
	c.due = max(c.o.part.Due().Sub(c.o.clock.Now())-lead, 0)
	c.rules.Begin()
	for _, m := range later {
		c.on(m)
	}
}

// Wait implements voting.Operator, as do the next ones.
func (c *consensus) Wait(t voting.Timeout) {
	d := c.due
	switch t.Step {
	case voting.StepNewHeight:
	case voting.StepPropose:
		if t.Round > 0 {
			c.o.s.count["later rounds"]++
			c.o.part.Enter(c.enterRound())
		}
		c.o.s.mix(uint64(c.o.index), c.height, uint64(t.Round))
		d = c.waitForLeader(t.Round)
	default:
		d = voteTimeout + time.Duration(t.Round)*20*time.Millisecond
	}
	h := c.height
	c.o.after(d, func() {
		if c.height == h && c.rules.Waits() == t {
			c.take(t, nil)
		}
	})
}

// waitForLeader is shorter than a node's wait, which has a block time more. But a round after a lost try may begin long before its
// subblock is due. A node waits for that, so the rounds of the next leaders are not lost too.
func (c *consensus) waitForLeader(round int) time.Duration {
	d := proposeTimeout + time.Duration(round)*40*time.Millisecond
	if round == 0 {
		return d
	}
	early := c.o.seq.Due(nil).Sub(c.o.clock.Now()) - lead
	return d + min(max(early, 0), c.o.part.Pace().Block)
}

func (c *consensus) Leads(round int) bool { return c.proposer(round) == c.o.index }

// Make is this operator's turn. One that passes proposes a block with nothing in it.
func (c *consensus) Make() common.Hash {
	v, err := c.subblock()
	if err != nil {
		c.o.s.count["passes"]++
		c.o.s.trace(c.o, "height %d round %d: passes: %v", c.height, c.round(), err)
		v = newValue(c.o.index, c.height, nil)
	}
	c.know(v)
	return v.id
}

// Judge decides on a block that is not vouched for.
func (c *consensus) Judge(p voting.Proposal, block common.Hash, votedFor func(round int) (common.Hash, bool)) bool {
	if c.o.s.vouched(block, p.POLRound, votedFor) {
		c.o.s.count["taken for its polka"]++
		return true
	}
	return c.verify(c.values[block])
}

// Sign refuses what contradicts an earlier signature, as CometBFT's FilePV does. The log is synced before.
func (c *consensus) Sign(m voting.Message) bool {
	if !c.o.part.State().Now.HasAddress(c.o.s.voters[c.o.index][:]) {
		return false
	}
	d := &c.o.disk
	d.synced = len(d.log)
	next := lastSigned{what: m}
	switch m := m.(type) {
	case voting.Proposal:
		next.round = m.Round
	case voting.Vote:
		next.round, next.step = m.Round, 1+int(m.Kind)
	}
	if order := cmp.Or(cmp.Compare(next.round, d.last.round), cmp.Compare(next.step, d.last.step)); order <= 0 {
		return order == 0 && d.last.what == m
	}
	d.last = next
	return true
}

// take takes in a message or a timeout. v is the vote as it came, nil for all else.
func (c *consensus) take(m voting.Message, v *vote) {
	c.o.disk.log = append(c.o.disk.log, logged{m, v})
	c.rules.Take(m)
	c.settle()
}

// settle does what follows from what was taken in: it decides, sends this operator's own messages, and takes in what
// came too early before.
func (c *consensus) settle() {
	d := &c.o.disk
	for {
		if round, id, ok := c.rules.Decided(); ok {
			c.decided(round, id)
			return
		}
		if own, ok := c.rules.Own(); ok {
			if m := c.say(own); m.Message != nil {
				d.log = append(d.log, m)
				d.synced = len(d.log)
				c.rules.Take(m.Message)
			}
			continue
		}
		m := c.lacking()
		if m == nil {
			return
		}
		d.log = append(d.log, logged{m, nil})
		c.rules.Take(m)
	}
}

// lacking is what the rules wait for and what has come already.
func (c *consensus) lacking() voting.Message {
	if p := c.proposals[c.round()]; p != nil && !c.rules.Proposed() && p.valid < p.round {
		return voting.Proposal{Round: p.round, POLRound: p.valid, Block: p.value.id}
	}
	if id := c.rules.Wants(); c.values[id] != nil {
		return voting.Block{ID: id}
	}
	return nil
}

// say sends the others a message of this operator. It returns what the operator takes in itself: a liar may take in
// something else.
func (c *consensus) say(m voting.Message) logged {
	switch m := m.(type) {
	case voting.Proposal:
		p := &proposal{from: c.o.index, height: c.height, round: m.Round, valid: m.POLRound, value: c.values[m.Block]}
		if c.o.lies != nil {
			if lied, own := c.o.lies.propose(c, p); lied {
				if own != nil {
					c.addProposal(own)
				}
				return logged{}
			}
		}
		c.o.s.trace(c.o, "height %d round %d: proposes %s", c.height, m.Round, describe(p.value))
		c.o.broadcast(p)
		c.addProposal(p)
	case voting.Vote:
		v := &vote{from: c.o.index, height: c.height, round: m.Round, kind: m.Kind, id: m.Block}
		if v.kind == precommit && v.id != (common.Hash{}) {
			v.Extension = c.o.part.Extension()
			if c.o.s.checkShares(c.o, v); c.o.lies != nil {
				v.Lane = c.o.lies.laneVote(v.Lane)
			}
		}
		c.addVote(v)
		if c.o.lies == nil || !c.o.lies.vote(c, v) {
			c.o.s.checkVote(c.o, v)
			c.o.broadcast(v)
		}
		return logged{m, v}
	}
	return logged{m, nil}
}

// subblock is what this operator proposes.
func (c *consensus) subblock() (*value, error) {
	signed, err := c.o.part.Propose(bg, signer{c.o}, c.enterRound())
	if err != nil {
		return nil, err
	}
	v := newValue(c.o.index, c.height, signed.Subblock.Encode()).signedFor(int(signed.Round))
	c.o.s.checkSigned(c.o, v, signed.View())
	return v, nil
}

// verify asks the core about a proposed value.
func (c *consensus) verify(v *value) bool {
	if len(v.raw) == 0 {
		return false
	}
	b := c.o.block(v)
	if b == nil || !budget.Of(b.Signed.Subblock).Within(c.o.s.plan.sizes.limits.Subblock) {
		c.o.s.count["refused: garbage"]++
		return false
	}
	c.o.clock.ahead += c.o.s.between(1, 12)
	c.foresee(c.proposer(c.round()), b.Signed.Subblock)
	if r := c.o.part.Judge(bg, b, c.enterRound()); r != nil {
		c.o.s.count.reject(r.Err)
		if r.Reason == agreed.RejectTime {
			c.o.s.count["refused for its leader's time"]++
		}
		c.o.s.trace(c.o, "height %d round %d: refuses %s: %v", c.height, c.round(), describe(v), r.Err)
		return false
	}
	c.o.part.MayLead(c.height + 1)
	c.foreseeNext(b.Signed.Subblock)
	return true
}

func (c *consensus) enterRound() participant.Round {
	return participant.Round{Number: int32(c.round()), Prevotes: c.prevotes, Empty: func(round int) bool {
		return c.o.s.isQuorum(c.o.part.State(), func(o *operator) bool {
			return slices.ContainsFunc(c.votes[voteAt{round, prevote}], func(v *vote) bool { return v.from == o.index && v.id == common.Hash{} })
		})
	}}
}

func (c *consensus) prevotes(round int32) map[lineup.Voter]bool {
	out := map[lineup.Voter]bool{}
	for _, v := range slices.Backward(c.votes[voteAt{int(round), prevote}]) { // the first of two counts
		out[c.o.s.voters[v.from]] = v.id != (common.Hash{})
	}
	return out
}

// know remembers a value, also after a crash.
func (c *consensus) know(v *value) {
	c.values[v.id], c.o.disk.values[v.id] = v, v
	c.o.s.lane.made[v.id] = cmp.Or(c.o.s.lane.made[v.id], c.o.s.order)
}

func (c *consensus) addProposal(p *proposal) {
	if p.from != c.proposer(p.round) {
		return
	}
	c.know(p.value)
	if c.proposals[p.round] == nil {
		c.proposals[p.round] = p
	}
}

// addVote says whether a vote is new.
func (c *consensus) addVote(v *vote) bool {
	at := voteAt{v.round, v.kind}
	for _, w := range c.votes[at] {
		if w.from == v.from && w.id == v.id {
			return false
		}
		if w.from == v.from {
			c.o.s.count["double votes seen"]++
		}
	}
	c.votes[at] = append(c.votes[at], v)
	return true
}

// decided commits what the rules have decided, with its votes.
func (c *consensus) decided(round int, id common.Hash) {
	d := &decision{height: c.height, round: round, value: c.values[id]}
	for _, v := range c.votes[voteAt{round, precommit}] {
		if v.id == id {
			d.votes = append(d.votes, v)
		}
	}
	c.decide(d)
}

// decide commits a value that a quorum voted for.
func (c *consensus) decide(d *decision) {
	c.o.disk.decided = append(c.o.disk.decided, d)
	c.o.block(d.value) // it carries what the plan has at its first decision
	c.o.s.checkDecision(c.o, d)
	c.o.s.trace(c.o, "height %d round %d: decides %s", d.height, d.round, describe(d.value))
	c.o.s.mix(uint64(c.o.index), d.height, hashed(d.value.id))
	c.o.commit(d)
	c.next(d.votes)
}
