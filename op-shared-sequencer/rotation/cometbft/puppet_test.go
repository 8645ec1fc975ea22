package cometbft

import (
	"slices"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/stretchr/testify/require"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// puppet is an operator whose node does not run. The test signs with its keys, and hands the messages to the honest nodes
// as CometBFT's reactor does with those of a peer.
type puppet struct {
	*operator
	votes  crypto.PrivKey
	honest []*operator
}

// newPuppet takes an operator's keys, and starts the honest nodes. They wait for a proposal for the given time.
func newPuppet(o *operator, wait time.Duration, honest ...*operator) *puppet {
	for _, h := range honest {
		h.prepare = func(_ *fakeMachine, cfg *Config) { cfg.Timeouts.Propose, cfg.Timeouts.Misses = wait, 1000 }
		h.start()
	}
	return &puppet{operator: o, votes: o.consensusKey(), honest: honest}
}

// fourthLeader makes a puppet of the operator that leads height 4, and starts those that lead before it.
func fourthLeader(c *cluster) *puppet {
	s := agreed.Genesis(c.genesis)
	var leaders []*operator
	for h := range uint64(4) {
		leaders = append(leaders, c.byAddress(s.Operator(agreed.Proposer(s.Voters(h+1)))))
	}
	return newPuppet(leaders[3], 2*time.Second, leaders[:3]...)
}

func (o *operator) round() *cstypes.RoundState {
	if cs := o.rotation.app.consensus.Load(); cs != nil {
		return cs.GetRoundState()
	}
	return &cstypes.RoundState{}
}

// turn waits until the puppet leads the first round of a height after the given one, and returns a valid block.
func (p *puppet) turn(after int64) *types.Block {
	var rs *cstypes.RoundState

	p.wait("the puppet's turn", func() bool {
		rs = p.honest[0].round()
		return rs.Height > after && !slices.ContainsFunc(p.honest, func(o *operator) bool {
			at := o.round()
			return at.Height != rs.Height || at.Round != 0 || at.Step != cstypes.RoundStepPropose || agreed.Proposer(at.Validators) != agreed.VoterOf(p.keys.ConsensusKey)
		})
	})
	sub := p.honest[0].machine.make(7)
	copy(sub.Steps[0].Transactions[0], p.address().Bytes())
	signed, err := operators.SignRound(p.genesis.ID(), uint64(rs.Height), 0, sub, p.key)
	require.NoError(p.t, err)
	s, last := p.honest[0].rotation.app.consensus.Load().GetState(), &types.Commit{}
	if rs.Height > 1 {
		last = rs.LastCommit.MakeExtendedCommit(s.ConsensusParams.ABCI).ToCommit()
	}
	b, err := s.MakeBlock(rs.Height, types.Txs{signed.Encode()}, last, nil, p.votes.PubKey().Address())
	require.NoError(p.t, err)
	return b
}

// propose sends a block in the given parts.
func (p *puppet) propose(b *types.Block, parts *types.PartSet, to ...*operator) types.BlockID {
	proposal := types.NewProposal(b.Height, 0, -1, types.BlockID{Hash: b.Hash(), PartSetHeader: parts.Header()})
	proposal.Signature = p.sign(types.ProposalSignBytes(p.genesis.Set, proposal.ToProto()))
	for _, o := range to {
		own := *proposal // a node writes to it
		require.NoError(p.t, o.rotation.app.consensus.Load().SetProposalAndBlock(&own, b, parts, "puppet"))
	}
	return proposal.BlockID
}

// vote sends a prevote and a precommit.
func (p *puppet) vote(height int64, id types.BlockID, to ...*operator) {
	e := agreed.Extension{Ready: []sequence.ChainID{901, 902}}
	if stated := p.honest[0].rotation.app.current().Stated; stated != nil {
		var err error
		e.Signature, err = certify.NewCollector(stated).Sign(keys.Local(p.key))
		require.NoError(p.t, err)
	}
	address := p.votes.PubKey().Address()
	index, _ := agreed.Genesis(p.genesis).Now.GetByAddress(address)
	for _, step := range []cmtproto.SignedMsgType{cmtproto.PrevoteType, cmtproto.PrecommitType} {
		v := &types.Vote{Type: step, Height: height, BlockID: id, Timestamp: time.Now().UTC(), ValidatorAddress: address, ValidatorIndex: index}
		if step == cmtproto.PrecommitType {
			v.Extension = e.Encode(protocol.V2)
			v.ExtensionSignature = p.sign(types.VoteExtensionSignBytes(p.genesis.Set, v.ToProto()))
		}
		v.Signature = p.sign(types.VoteSignBytes(p.genesis.Set, v.ToProto()))
		for _, o := range to {
			_, err := o.rotation.app.consensus.Load().AddVote(v.Copy(), "puppet")
			require.NoError(p.t, err)
		}
	}
}

func (p *puppet) sign(message []byte) []byte {
	signature, err := p.votes.Sign(message)
	require.NoError(p.t, err)
	return signature
}
