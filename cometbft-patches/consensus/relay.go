package consensus

import (
	"sync/atomic"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/libs/bits"
	"github.com/cometbft/cometbft/p2p"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cometbft/cometbft/types"
)

// directKey names a bool that the application sets at a peer: it has said that it is connected to all leaders. The
// application repeats the string, so that it also builds without this file.
const directKey = "ConsensusReactor.direct"

// A node asks its peers for the rest of a block that has got no part for stallTime, or is incomplete after slowTime: the
// leader's link is then too thin for so many copies.
const (
	stallTime = 50 * time.Millisecond
	slowTime  = 200 * time.Millisecond
)

// relay keeps a peer from getting each part of a block from all of its peers. A direct peer gets them from the leader,
// and from the others only if it asks. The request is upstream's NewValidBlock, with parts missing.
type relay struct {
	requested atomic.Int64 // the last height at which the peer has asked

	// The block that this node waits for, nil if there is none. Only the peer's data routine uses these.
	awaited *types.PartSet
	have    *bits.BitArray
	slow    time.Time // when slowTime is over
	due     time.Time // of the request
	asked   bool
}

func (r *relay) noteRequest(msg *NewValidBlockMessage) {
	if !msg.BlockParts.IsFull() {
		r.requested.Store(msg.Height)
	}
}

// withholdsParts does a turn of the data routine if the peer is to get no parts now.
func (conR *Reactor) withholdsParts(peer p2p.Peer, ps *PeerState, rs *cstypes.RoundState, prs *cstypes.PeerRoundState) bool {
	r := &gossipOf(peer).relay
	r.askIfDue(peer, rs)
	direct, _ := peer.Get(directKey).(bool)
	// A peer that is one height behind is probably still verifying that block.
	behind := prs.Height < rs.Height-1
	leads := rs.Height == prs.Height && rs.Proposal != nil && rs.Proposal == conR.ownProposal.Load()
	getsPartsUnasked := !direct || behind || leads
	if getsPartsUnasked || r.requested.Load() == prs.Height {
		return false
	}
	sameRound := rs.Height == prs.Height && rs.Round == prs.Round
	if rs.Proposal != nil && !prs.Proposal && sameRound {
		ps.SendProposalSetHasProposal(conR.Logger, rs, prs)
		return true
	}
	return idleData(peer)
}

// askIfDue asks the peer once for a block whose parts do not come in time.
func (r *relay) askIfDue(peer p2p.Peer, rs *cstypes.RoundState) {
	parts, now := rs.ProposalBlockParts, time.Now()
	var have *bits.BitArray
	if parts != nil {
		have = parts.BitArray() // unlike its count, this takes the lock
	}
	switch {
	case have.IsFull(): // also if there is no block
		r.awaited = nil
		return
	case parts != r.awaited:
		r.awaited, r.asked, r.slow, r.due = parts, false, now.Add(slowTime), now.Add(stallTime)
	case !have.Sub(r.have).IsEmpty():
		r.due = now.Add(min(stallTime, r.slow.Sub(now)))
	}
	r.have = have
	if r.asked || now.Before(r.due) {
		return
	}
	header := parts.Header()
	r.asked = peer.Send(p2p.Envelope{ChannelID: StateChannel, Message: &cmtcons.NewValidBlock{
		Height: rs.Height, Round: rs.Round, BlockPartSetHeader: header.ToProto(), BlockParts: have.ToProto(),
	}})
	r.due = now.Add(stallTime)
}

// untilDue shortens a pause, so that it ends when a request is due.
func (r *relay) untilDue(pause time.Duration) time.Duration {
	if r.awaited == nil || r.asked {
		return pause
	}
	return min(pause, time.Until(r.due))
}
