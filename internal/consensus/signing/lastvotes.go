package signing

import (
	"bytes"
	"fmt"
	"maps"
	"sync"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
)

// Agreed blocks show a node its own signatures only as it syncs them, and not those of the present height. So each node
// tells each operator's node the newest vote that it has seen of that operator, for its guard.

// toldKey names the value that a peer holds: the newest vote that it was told.
const toldKey = gossip.Name + ".told"

// lastVotes has the newest vote of each voter.
type lastVotes struct {
	mu sync.Mutex
	of map[agreed.Voter]*types.Vote
}

func (l *lastVotes) note(v *types.Vote) {
	if v == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of == nil {
		l.of = map[agreed.Voter]*types.Vote{}
	}
	who := agreed.Voter(v.ValidatorAddress)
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
	maps.DeleteFunc(l.of, func(v agreed.Voter, _ *types.Vote) bool { return !rs.Validators.HasAddress(v[:]) })
}

func (l *lastVotes) get(v agreed.Voter) *types.Vote {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.of[v]
}

// Greeted takes a peer whose operator has become known.
func (w *Witness) Greeted(p p2p.Peer, operator common.Address) {
	if w.guard.Own(operator) {
		w.guard.sawTwin()
	}
	w.tellVote(p)
}

// TellVotes tells all peers what a round has added.
func (w *Witness) TellVotes(rs *cstypes.RoundState) {
	w.lastVotes.noteRound(rs)
	for _, p := range w.reactor.Peers() {
		w.tellVote(p)
	}
}

// tellVote sends a peer the newest vote of its operator, once.
func (w *Witness) tellVote(p p2p.Peer) {
	operator, _ := w.presence.OperatorOf(p.ID())
	o, ok := w.state().Set.Operator(operator)
	if !ok || !w.sharesSightings() {
		return
	}
	v := w.lastVotes.get(agreed.VoterOf(o.ConsensusKey))
	if v == nil || p.Get(toldKey) == v {
		return
	}
	bare := v.ToProto()
	bare.Extension, bare.ExtensionSignature = nil, nil
	data, err := bare.Marshal()
	if err == nil && w.reactor.Send(p, gossip.Sighting, append([]byte{sightedVote}, data...)) {
		p.Set(toldKey, v)
	}
}

// takeVote takes what a peer says is this node's newest vote. That has to arrive before the node's first vote, so it does not wait.
func (w *Witness) takeVote(_ p2p.Peer, data []byte) (handled bool, _ error) {
	data, handled = bytes.CutPrefix(data, []byte{sightedVote})
	if !handled {
		return false, nil
	}
	if err := w.guard.told(data); err != nil {
		return true, fmt.Errorf("%w: the vote that it has seen: %w", gossip.ErrGarbage, err)
	}
	return true, nil
}

func (g *Guard) told(data []byte) error {
	var sent cmtproto.Vote
	if err := sent.Unmarshal(data); err != nil {
		return err
	}
	v, err := types.VoteFromProto(&sent)
	// A node may have its operator's key, and another consensus key than the set knows.
	if err == nil && string(v.ValidatorAddress) == string(g.Self[:]) {
		err = g.sawVote(v)
	}
	return err
}
