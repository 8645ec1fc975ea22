package consensus

import (
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtevents "github.com/cometbft/cometbft/libs/events"
	"github.com/cometbft/cometbft/p2p"
)

// longestPause bounds the delay of whatever wakes no gossip routine, such as a send that has failed.
const longestPause = 100 * time.Millisecond

// alarm is full if there may be something new to send to a peer.
type alarm chan struct{}

func (a alarm) ring() {
	select {
	case a <- struct{}{}:
	default:
	}
}

func (a alarm) wait(most time.Duration) {
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-a:
	case <-timer.C:
	}
}

// peerGossip is what the gossip routines of a peer share with the reactor.
type peerGossip struct {
	data, votes alarm
	relay
}

const peerGossipKey = "ConsensusReactor.peerGossip"

func initGossip(peer p2p.Peer) {
	peer.Set(peerGossipKey, &peerGossip{data: make(alarm, 1), votes: make(alarm, 1)})
}

func gossipOf(peer p2p.Peer) *peerGossip { return peer.Get(peerGossipKey).(*peerGossip) }

func (g *peerGossip) wake() {
	g.data.ring()
	g.votes.ring()
}

// idleVotes and idleData replace a routine's sleep. They return true, so that an inserted line can skip upstream's.
func idleVotes(peer p2p.Peer) bool {
	gossipOf(peer).votes.wait(longestPause)
	return true
}

func idleData(peer p2p.Peer) bool {
	g := gossipOf(peer)
	g.data.wait(g.untilDue(longestPause))
	return true
}

func (conR *Reactor) wakeAll() {
	for _, peer := range conR.Switch.Peers().Copy() {
		gossipOf(peer).wake()
	}
}

// received is called once the peer's state has taken a message into account.
func received(peer p2p.Peer, msg Message) {
	g := gossipOf(peer)
	switch msg := msg.(type) {
	case *VoteMessage, *HasVoteMessage, *BlockPartMessage: // the peer needs no more than before
		return
	case *NewValidBlockMessage:
		g.noteRequest(msg)
	}
	g.wake()
}

// eventProposal tells the reactor of a proposal, or of one of its parts. Upstream's reactor learns of them at the next
// step or vote, so a leader sends nothing until it has verified its own block.
const eventProposal = "ProposalProgress"

type proposalProgress struct {
	state cstypes.RoundState
	own   bool // this node has just made the proposal
}

// tellProposal needs the state's lock.
func (cs *State) tellProposal(own bool) {
	cs.evsw.FireEvent(eventProposal, proposalProgress{cs.RoundState, own})
}

func (conR *Reactor) followProposals(subscriber string) {
	err := conR.conS.evsw.AddListenerForEvent(subscriber, eventProposal, func(data cmtevents.EventData) {
		p := data.(proposalProgress)
		if p.own {
			conR.ownProposal.Store(p.state.Proposal)
		}
		conR.updateRoundState(&p.state)
	})
	if err != nil {
		conR.Logger.Error("Error adding listener for proposals", "err", err)
	}
}
