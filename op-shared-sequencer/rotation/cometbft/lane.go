package cometbft

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
)

// Lane is what the rotation does for encrypted bundles; *lane.Lane in production, which explains the methods.
type Lane interface {
	SetOperators(members []keygen.Member)
	Vote() (wanted bool, data []byte)
	Heard(operator common.Address, wanted bool, data []byte)
	Round(round int, empty func(round int) bool)
	Waiting() [][]byte
	VoteBytes() int
}

func (a *app) setOperators(set *operators.Set) {
	var members []keygen.Member
	for _, o := range set.Operators() {
		members = append(members, keygen.Member{Address: o.Address, Power: o.Power})
	}
	a.cfg.Lane.SetOperators(members)
}

// enterRound returns, and tells the lane, the round in which CometBFT asks for a proposal or about one. It also takes in the votes
// that came after the commit. As in vouched, this goroutine has the lock of CometBFT's state.
func (a *app) enterRound(s *state) int32 {
	cs := a.consensus.Load()
	if cs == nil || uint64(cs.Height) != s.height+1 {
		return 0
	}
	a.cfg.Lane.Round(int(cs.Round), func(round int) bool {
		id, ok := cs.Votes.Prevotes(int32(round)).TwoThirdsMajority()
		return ok && id.IsZero()
	})
	if s.last == nil || cs.LastCommit.Size() != s.last.Size() {
		return cs.Round
	}
	extensions := make([][]byte, s.last.Size())
	for i := range extensions {
		if v := cs.LastCommit.GetByIndex(int32(i)); v != nil {
			extensions[i] = v.Extension
		}
	}
	a.hear(s, extensions)
	return cs.Round
}

// BroadcastEnvelope sends an encrypted bundle to the other operators. The lane must have started.
func (r *Rotation) BroadcastEnvelope(envelope []byte) error {
	return r.gossip.broadcast(kindEnvelope, envelope)
}
