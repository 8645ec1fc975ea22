package cometbft

import (
	"fmt"
	"maps"
	"sync"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

// Agreed blocks show a node its own signatures only as it syncs them, and not those of the present height. So each node
// tells each operator's node the newest vote that it has seen of that operator, for its guard.

// toldKey names the value that a peer holds: the newest vote that it was told.
const toldKey = gossipName + ".told"

// lastVotes has the newest vote of each voter.
type lastVotes struct {
	mu sync.Mutex
	of map[voter]*types.Vote
}

func (l *lastVotes) note(v *types.Vote) {
	if v == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[voter]*types.Vote{}
	}
	who := voter(v.ValidatorAddress)
	if was := l.of[who]; was == nil || positionOf(v).after(positionOf(was)) {
		l.of[who] = v
	}
}

func (l *lastVotes) noteCommit(c *types.Commit) {
	for i, signature := range c.Signatures {
		if signature.BlockIDFlag != types.BlockIDFlagAbsent {
			l.note(c.GetVote(int32(i)))
		}
	}
}

// noteRound takes the votes that no block has yet, and forgets those who vote no more.
func (l *lastVotes) noteRound(rs *cstypes.RoundState) {
	for _, votes := range []*types.VoteSet{rs.LastCommit, rs.Votes.Prevotes(rs.Round), rs.Votes.Precommits(rs.Round)} {
		for i := range votes.Size() {
			l.note(votes.GetByIndex(int32(i)))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.of, func(v voter, _ *types.Vote) bool { return !rs.Validators.HasAddress(v[:]) })
}

func (l *lastVotes) get(v voter) *types.Vote {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.of[v]
}

// greeted takes a peer's first greeting.
func (r *Rotation) greeted(p p2p.Peer, signature []byte) error {
	a := r.app
	if err := a.presence.greeted(p, signature, a.current().set); err != nil {
		return err
	}
	if operator, ok := a.presence.operatorOf(p.ID()); ok && a.own(operator) {
		a.guard.sawTwin()
	}
	r.tellVote(p)
	return nil
}

// tellVotes tells all peers what a round has added.
func (r *Rotation) tellVotes(rs *cstypes.RoundState) {
	r.app.lastVotes.noteRound(rs)
	if n := r.node.Load(); n != nil {
		for _, p := range n.Switch().Peers().Copy() {
			r.tellVote(p)
		}
	}
}

// tellVote sends a peer the newest vote of its operator, once.
func (r *Rotation) tellVote(p p2p.Peer) {
	operator, _ := r.app.presence.operatorOf(p.ID())
	o, ok := r.app.current().set.Operator(operator)
	if !ok || !r.app.sharesSightings() {
		return
	}
	v := r.app.lastVotes.get(voterOf(o.ConsensusKey))
	if v == nil || p.Get(toldKey) == v {
		return
	}
	bare := v.ToProto()
	bare.Extension, bare.ExtensionSignature = nil, nil
	data, err := bare.Marshal()
	if err == nil && p.TrySend(r.gossip.pack(append([]byte{kindSighting, sightedVote}, data...))) {
		p.Set(toldKey, v)
	}
}

// takeVote takes what a peer says is this node's newest vote.
func (a *app) takeVote(data []byte) error {
	var sent cmtproto.Vote
	if err := sent.Unmarshal(data); err != nil {
		return fmt.Errorf("the vote that it has seen: %w", err)
	}
	v, err := types.VoteFromProto(&sent)
	// A node may have its operator's key, and another consensus key than the set knows.
	if err == nil && string(v.ValidatorAddress) == string(a.self[:]) {
		err = a.guard.sawVote(v)
	}
	if err != nil {
		return fmt.Errorf("the vote that it has seen: %w", err)
	}
	return nil
}
