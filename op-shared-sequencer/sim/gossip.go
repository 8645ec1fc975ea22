package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sim/voting"
)

// on takes in a message.
func (c *consensus) on(m any) {
	switch x := m.(type) {
	case *proposal:
		if c.place(x.height, m) {
			c.addProposal(x)
			c.settle()
		}
	case *vote:
		if x.kind == precommit && x.id != (common.Hash{}) && x.height+1 == c.height && !c.o.s.without.lateVotes {
			c.o.hear(x)
		}
		if c.place(x.height, m) && c.addVote(x) {
			c.take(voting.Vote{From: x.from, Round: x.round, Kind: x.kind, Block: x.id}, x)
		}
	case *gossip:
		for _, d := range x.decisions {
			if d.height == c.height {
				c.o.s.count["heights caught up"]++
				c.decide(d)
			}
		}
		for _, p := range x.proposals {
			c.on(p)
		}
		for _, v := range x.votes {
			c.on(v)
		}
	case *status:
		c.help(x)
	}
}

// place says whether a message is of the present height. One of the next is taken in later.
func (c *consensus) place(height uint64, m any) bool {
	if height == c.height+1 && len(c.later) < 200 {
		c.later = append(c.later, m)
	}
	return height == c.height
}

// beat sends the others this operator's height and round.
func (c *consensus) beat() {
	c.o.broadcast(&status{c.o.index, c.height, c.round()})
}

// maxDecisions is how many heights a late operator receives at a time.
const maxDecisions = 10

// help sends an operator that is late or stuck what it may lack.
func (c *consensus) help(x *status) {
	switch {
	case x.height < c.height:
		all := c.o.disk.decided[x.height-1:]
		c.o.send(x.from, &gossip{decisions: all[:min(len(all), maxDecisions)]})
	case x.height == c.height && c.o.s.now-c.began > 1500*time.Millisecond:
		g := &gossip{}
		for _, r := range slices.Sorted(maps.Keys(c.proposals)) {
			g.proposals = append(g.proposals, c.proposals[r])
		}
		for _, at := range slices.SortedFunc(maps.Keys(c.votes), compareVotes) {
			g.votes = append(g.votes, c.votes[at]...)
		}
		if len(g.proposals)+len(g.votes) > 0 {
			c.o.send(x.from, g)
		}
	}
}
