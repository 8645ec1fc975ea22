package cometbft

import (
	"slices"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
)

// reportVotes reports to the metrics who voted for a block, and who missed its turn at the height before.
func (a *app) reportVotes(d *decided, seen *types.Commit) {
	s := d.After
	if s.Last == nil || s.Last.Size() != len(seen.Signatures) {
		return // cannot happen: CometBFT has verified the votes
	}
	v := Votes{Leader: s.Name(s.Creator), Own: true, Offsets: map[string]time.Duration{}}
	var times []time.Time
	for i, sig := range seen.Signatures {
		val := s.Last.Validators[i]
		who := agreed.Voter(val.Address)
		v.Power += uint64(val.VotingPower)
		if sig.BlockIDFlag == types.BlockIDFlagCommit {
			v.Voted += uint64(val.VotingPower)
			times = append(times, sig.Timestamp)
			continue
		}
		v.Missing = append(v.Missing, s.Name(who))
		v.Own = v.Own && who != a.keys.Self
	}
	middle := median(times)
	for i, sig := range seen.Signatures {
		if sig.BlockIDFlag == types.BlockIDFlagCommit {
			v.Offsets[s.Name(agreed.Voter(s.Last.Validators[i].Address))] = sig.Timestamp.Sub(middle)
		}
	}
	a.cfg.Metrics.Votes(v)
	for _, who := range d.Missed {
		if !slices.Contains(d.excused, who) {
			a.cfg.Metrics.TurnMissed(s.Name(who))
		}
	}
}
