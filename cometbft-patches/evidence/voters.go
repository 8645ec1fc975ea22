package evidence

import (
	"bytes"
	"errors"

	"github.com/cometbft/cometbft/types"
)

// leftToVoters says that evidence makes no block invalid. What a node can verify depends on what it has stored, and a node stops
// when the others commit a block that it calls invalid. The application calls Judge before it votes.
const leftToVoters = true

// Judge says what is wrong with proposed evidence, as far as this node can verify it.
func (evpool *Pool) Judge(ev types.Evidence) error {
	switch {
	case evpool.unverifiable(ev):
		return nil
	case evpool.isCommitted(ev):
		return errors.New("it is in an earlier block")
	}
	return evpool.verify(ev)
}

// unverifiable says whether this node lacks the header for evidence, because it has started from a later snapshot.
func (evpool *Pool) unverifiable(ev types.Evidence) bool {
	return ev.Height() < evpool.blockStore.Height() && evpool.blockStore.LoadBlockMeta(ev.Height()) == nil
}

// redundant says whether a double vote of the same voter waits already. A voter can make any number of them, and a leader
// whose block has thousands loses its turn while the others verify them.
func (evpool *Pool) redundant(ev types.Evidence) bool {
	twice, ok := ev.(*types.DuplicateVoteEvidence)
	for e := evpool.evidenceList.Front(); ok && e != nil; e = e.Next() {
		if waits, same := e.Value.(*types.DuplicateVoteEvidence); same && bytes.Equal(waits.VoteA.ValidatorAddress, twice.VoteA.ValidatorAddress) {
			return true
		}
	}
	return false
}

// overtaken says whether another peer or a block has brought the evidence while it was verified.
func (evpool *Pool) overtaken(ev types.Evidence) bool {
	return evpool.isPending(ev) || evpool.isCommitted(ev) || evpool.redundant(ev)
}
