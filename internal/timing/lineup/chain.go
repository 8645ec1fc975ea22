package lineup

import (
	"slices"
	"time"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/limits"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/turns"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Chain is how a chain of the set is at this operator.
type Chain struct {
	ID              sequence.ChainID
	Head, BlockTime uint64 // in seconds: Head is a timestamp. It may be outdated unless the chain is Ready or Deriving
	Agreed          uint64 // the timestamp of its newest agreed block, 0 if that is not known
	Finished        uint64 // the timestamp of a block that was made in the background, as it is set aside; 0 if there is none
	Ready           bool   // this operator can build its next block
	Off             bool   // it is not ready, and waiting would not help
	Busy            bool   // it is not ready only because it takes its last block
	Deriving        bool   // it is not ready because derivation builds its blocks
	EngineDown      bool   // it is not ready, and its engine has failed
}

// chain is a column of the table.
type chain struct {
	Chain
	// headKnown says that Head was agreed, or read while the chain was ready. From then on a client that is neither ready nor
	// deriving does not move it.
	headKnown bool
	// due is when its next block is expected. It is that block's timestamp, or later while the whole set catches up.
	due time.Time
	// lastBuilt is when a subblock with it was last agreed, or else when it entered the table.
	lastBuilt time.Time
	// nextTurn is from when it may take a height from the punctual chains, if it is late or set aside.
	nextTurn time.Time

	absence absence
	failure failure
	tries   tries
}

// absence is a time in which a chain is not ready at this operator. After Observe, it is zero exactly if the chain is Ready.
type absence struct {
	loss loss // of this operator's own row
	// builtByOthers says that the set has opened a block of the chain meanwhile. So the fault is only this operator's.
	builtByOthers bool
}

// failure says that a chain has made this operator's own builds fail. The chain's next agreed block ends it.
type failure struct {
	loss loss // of all rows: this operator cannot propose the chain, whoever would vote for it
	// count leaves out the failures that were certain to happen again.
	count int
}

// tries spaces out the proposals of a chain that is left out, since each lost one costs the other chains a round.
type tries struct {
	ownLost time.Time // when this operator last built or proposed it in vain
	anyLost time.Time // when any leader last proposed it in vain, or offered its finished block
	// rest is how long this operator waits before its next try. Lost ones double it up to limits.LongestRest; an agreed block ends it.
	rest time.Duration
}

func (tr *tries) backOff(now time.Time) {
	tr.ownLost = now
	tr.rest = min(max(2*tr.rest, limits.FirstRest), limits.LongestRest)
}

// next is the timestamp of the chain's next block.
func (c *chain) next() uint64 { return c.Head + c.BlockTime }

// longestGap is longer than the time between two blocks of a chain that keeps time.
func (c *chain) longestGap() time.Duration { return time.Duration(c.BlockTime+1) * time.Second }

func (c *chain) pace() turns.Pace { return turns.Pace{Block: time.Duration(c.BlockTime) * time.Second} }

// lastOwnChance is when the chain was last built, or tried by this operator.
func (c *chain) lastOwnChance() time.Time { return later(c.lastBuilt, c.tries.ownLost) }

// lastChance is when the chain was last built, or tried by anybody.
func (c *chain) lastChance() time.Time { return later(c.lastOwnChance(), c.tries.anyLost) }

// spendTurn notes an agreed block. The next turn counts from the last one, not from now: the time of the heights themselves would
// leave the chain further behind with each block. No turns are saved up or owed.
func (c *chain) spendTurn(now time.Time) {
	blockTime := c.pace().Block
	c.nextTurn = now.Add(min(max(c.nextTurn.Add(blockTime).Sub(now), 0), blockTime))
}

// moveHead moves due along, so that a chain keeps the delay that it has.
func (c *chain) moveHead(head uint64, now time.Time) {
	if head == c.Head {
		return
	}
	c.due = c.due.Add(timeOf(head).Sub(timeOf(c.Head)))
	if head < c.Head || c.due.After(now) {
		c.due = now
	}
	c.Head = head
	c.due = later(c.due, timeOf(c.next()))
}

func (c *chain) observe(seen Chain, now time.Time) {
	c.Agreed = max(c.Agreed, seen.Agreed)
	if seen.Ready || seen.Deriving || !c.headKnown {
		c.moveHead(seen.Head, now)
	}
	c.Ready, c.Off, c.Busy = seen.Ready, seen.Off, seen.Busy
	c.EngineDown = seen.EngineDown
	c.Finished = seen.Finished
	c.headKnown = c.headKnown || seen.Ready
}

// ids returns those of a group, ascending.
func ids(group []*chain) (out []sequence.ChainID) {
	for _, c := range group {
		out = append(out, c.ID)
	}
	slices.Sort(out)
	return out
}
