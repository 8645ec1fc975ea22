package agreed

import (
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/ethereum/go-ethereum/common"
)

// Rules say when turns are shortened. Since that changes only timeouts, each operator has its own.
type Rules struct {
	Misses uint64 // turns in a row
	Signs  uint64 // votes after which they have their full length again
}

// Turn says how reliably an operator takes its turns. It follows from agreed blocks only: who made
// them, in which round they were agreed on, and whose votes they have.
//
// An operator that misses its turn several times in a row has its turns shortened, so that it does
// not cost a timeout each time. When it has voted for a while, its turns have their full length
// again, on probation: one more miss shortens them again, and for longer. When a subblock of its own
// is agreed on, the probation ends. Like all timeouts, this does not touch safety.
type Turn struct {
	Missed uint64 // turns in a row
	Signed uint64 // heights with its vote, less those without it, while its turns are shortened
	Needed uint64 // value of Signed at which the turns have their full length again; 0: Rules.Signs
	Short  bool   // its turns are shortened
}

// maxSignsFactor bounds Turn.Needed, as a multiple of Rules.Signs.
const maxSignsFactor = 64

// maxRounds is how many rounds of a height are searched for missed turns.
const maxRounds = 64

// MissedTurns returns who had a turn at the state's height and did not deliver, and the power of
// them all.
func MissedTurns(at *State, commit abci.CommitInfo) (missed map[Voter]bool, power int64) {
	missed = map[Voter]bool{}
	vals := at.Last.Copy()
	for round := int32(0); round < min(commit.Round, maxRounds); round++ {
		if v := vals.GetProposer(); Voter(v.Address) != at.Creator && !missed[Voter(v.Address)] {
			missed[Voter(v.Address)] = true
			power += v.VotingPower
		}
		vals.IncrementProposerPriority(1)
	}
	return missed, power
}

// updateTurns updates the turns by the votes for the block before, and returns who missed its turn
// there. The operators agree on the votes for a block only with the next block.
func (s *State) updateTurns(before *State, commit abci.CommitInfo, rules Rules) (missers []Voter) {
	missed, power := MissedTurns(before, commit)
	vals := before.Last
	// When more power missed its turn than may be faulty, nobody is blamed: there was nothing to
	// propose, or no quorum.
	all := power > vals.TotalVotingPower()/3
	signed := map[Voter]bool{}
	for _, v := range commit.Votes {
		signed[Voter(v.Validator.Address)] = v.BlockIdFlag != cmtproto.BlockIDFlagAbsent
	}
	for _, val := range vals.Validators {
		v := Voter(val.Address)
		t := s.Turns[v]
		switch {
		case v == before.Creator:
			t = Turn{}
		case missed[v] && !all:
			t.Missed++
			missers = append(missers, v)
			if !t.Short && t.Missed >= rules.Misses {
				t.Short, t.Signed = true, 0
				t.Needed = min(max(2*t.Needed, rules.Signs), maxSignsFactor*rules.Signs)
			}
		}
		if t.Short {
			// Nobody waits for the last votes, so healthy operators lack some, too.
			if signed[v] {
				t.Signed++
			} else if t.Signed > 0 {
				t.Signed--
			}
			// Its turn at this height was still short, and a miss there is counted only with the next block.
			if t.Signed >= t.Needed && v != Proposer(s.Last) {
				t.Short, t.Signed, t.Missed = false, 0, rules.Misses-1
			}
		}
		s.Turns[v] = t
	}
	return missers
}

// pruneTurns drops the turns of those who do not vote any more.
func (s *State) pruneTurns() {
	for v := range s.Turns {
		if !s.Now.HasAddress(v[:]) && !s.Next.HasAddress(v[:]) {
			delete(s.Turns, v)
		}
	}
}

// Shortened returns how many voters have shortened turns.
func (s *State) Shortened() int {
	n := 0
	for _, t := range s.Turns {
		if t.Short {
			n++
		}
	}
	return n
}

// Missed returns who led the rounds of the next height before the given one, each once.
func (s *State) Missed(round int32) []common.Address {
	if round == 0 {
		return nil
	}
	var out []common.Address
	vals := s.Now.Copy()
	for range min(int(round), vals.Size()) {
		if o := s.Operator(Proposer(vals)); !slices.Contains(out, o) {
			out = append(out, o)
		}
		vals.IncrementProposerPriority(1)
	}
	return out
}
