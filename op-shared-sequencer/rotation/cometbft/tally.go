package cometbft

import (
	"slices"
	"sync"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/blockstore"
)

// Tally counts what an operator has done at the heights that were agreed on since this process
// started. The newest height is not counted yet: its votes come with the next block.
type Tally struct {
	Led    uint64 // heights with its subblock
	Passed uint64 // turns in which it did not deliver
	Voted  uint64 // heights agreed on with its vote
	Last   uint64 // the last height with its vote; 0: none is known
	// At is when it last voted for a height that was agreed on. Zero: no such vote is known.
	At time.Time
	// Heights is at how many heights it could vote.
	Heights uint64
}

// tallies are those of all voters, for the status only: the agreement does not depend on them.
type tallies struct {
	mu      sync.Mutex
	of      map[agreed.Voter]Tally
	heights uint64       // counted so far
	leader  agreed.Voter // of the height counted last
	round   int32        // in which the height counted last was agreed on
	agreed  time.Time    // when the newest height was agreed on
}

// count counts the votes for the newest block of a state.
func (t *tallies) count(before *agreed.State, commit abci.CommitInfo, excused []agreed.Voter) {
	missed, _ := agreed.MissedTurns(before, commit)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of == nil {
		t.of = map[agreed.Voter]Tally{}
	}
	t.heights++
	t.leader, t.round = before.Creator, commit.Round
	for _, v := range commit.Votes {
		who := agreed.Voter(v.Validator.Address)
		n := t.of[who]
		n.Heights++
		if who == before.Creator {
			n.Led++
		}
		if missed[who] && !slices.Contains(excused, who) {
			n.Passed++
		}
		if v.BlockIdFlag != cmtproto.BlockIDFlagAbsent {
			n.Voted++
			n.Last = before.Height
			if t.agreed.After(n.At) { // the vote came after the commit here
				n.At = t.agreed
			}
		}
		t.of[who] = n
	}
	for who := range t.of {
		if !before.Last.HasAddress(who[:]) && !before.Now.HasAddress(who[:]) {
			delete(t.of, who)
		}
	}
}

// heard records when the newest height was agreed on, and who had voted for it by then.
func (t *tallies) heard(seen *types.Commit) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.agreed = votedAt(seen)
	for _, sig := range seen.Signatures {
		if sig.BlockIDFlag != types.BlockIDFlagAbsent {
			who := agreed.Voter(sig.ValidatorAddress)
			n := t.of[who]
			n.At = t.agreed
			t.set(who, n)
		}
	}
}

// lookBack is how many stored heights restore reads at most.
const lookBack = 2000

// restore finds when each voter last voted before this process started.
func (t *tallies) restore(s *blockstore.Stores, vals *types.ValidatorSet) {
	t.mu.Lock()
	defer t.mu.Unlock()
	missing := vals.Size()
	isStored := func(height int64) bool { return height > 0 && height >= s.Blocks.Base() }
	for i, h := 0, s.Blocks.Height(); i < lookBack && isStored(h) && missing > 0; i, h = i+1, h-1 {
		votes := s.Blocks.LoadSeenCommit(h)
		if i > 0 {
			votes = s.Blocks.LoadBlockCommit(h)
		}
		if votes == nil {
			continue
		}
		at := votedAt(votes)
		if i == 0 {
			t.agreed = at
		}
		for _, sig := range votes.Signatures {
			if sig.BlockIDFlag == types.BlockIDFlagAbsent {
				continue // it has no address
			}
			if who := agreed.Voter(sig.ValidatorAddress); t.of[who].Last == 0 && vals.HasAddress(who[:]) {
				t.set(who, Tally{Last: uint64(h), At: at})
				missing--
			}
		}
	}
}

func (t *tallies) set(who agreed.Voter, n Tally) {
	if t.of == nil {
		t.of = map[agreed.Voter]Tally{}
	}
	t.of[who] = n
}

// votedAt returns when a height was voted for: the median of the voters' clocks.
func votedAt(votes *types.Commit) time.Time {
	var times []time.Time
	for _, sig := range votes.Signatures {
		if sig.BlockIDFlag != types.BlockIDFlagAbsent {
			times = append(times, sig.Timestamp)
		}
	}
	return median(times)
}

// median sorts the times, and returns the one in the middle, zero if there are none.
func median(times []time.Time) time.Time {
	if len(times) == 0 {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)/2]
}

// agreedAt returns when the newest height was agreed on, zero at genesis.
func (t *tallies) agreedAt() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.agreed
}

func (t *tallies) get(who agreed.Voter) Tally {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.of[who]
}

// counted returns how many heights were counted, and who led the last of them in which round.
func (t *tallies) counted() (heights uint64, leader agreed.Voter, round int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.heights, t.leader, t.round
}
