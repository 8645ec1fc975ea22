package cometbft

import (
	"bytes"
	"math"
	"slices"
	"time"

	"github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/consensus"
	cstypes "github.com/cometbft/cometbft/consensus/types"
	cmtcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	gogotypes "github.com/cosmos/gogoproto/types"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/client"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/certify"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// tactic says what an honest node gets in place of a message of the liar's inner node.
type tactic struct {
	name      string
	lie       func(t *tap, m message) []message
	alone     bool // toward all nodes, and with no other tactic
	returning bool // while a node comes back
}

const lateJunk = "late votes with junk"

var tactics = []tactic{
	{name: "withholds all", lie: func(*tap, message) []message { return nil }},
	{name: "withholds some", lie: func(t *tap, m message) []message { return slices.Repeat([]message{m}, t.rng.IntN(2)) }},
	{name: "delays", lie: func(t *tap, m message) []message {
		at := time.Now().Add(time.Duration(t.rng.IntN(900)) * time.Millisecond)
		t.later(m, func() bool { return time.Now().After(at) })
		return nil
	}},
	{name: "replays", lie: func(t *tap, m message) []message {
		if old := t.past[t.rng.IntN(len(t.past))]; old.channel != consensus.StateChannel || t.rng.IntN(50) == 0 {
			return []message{m, old, m}
		}
		return []message{m}
	}},
	{name: "pads messages", lie: func(_ *tap, m message) []message {
		return []message{{m.channel, append(bytes.Clone(m.data), 15<<3|2, 1, 0)}, m} // a field that decoders skip
	}},
	{name: "flips bits", lie: func(t *tap, m message) []message {
		if t.rng.IntN(8) > 0 {
			return []message{m}
		}
		return []message{{m.channel, t.damage(m.data)}}
	}},

	{name: "two subblocks", lie: reproposes(func(t *tap, b *cmtproto.Block) *types.PartSet {
		signed, err := operators.DecodeSignedSubblock(b.Data.Txs[0], operators.DefaultLimits)
		if err == nil {
			signed.Subblock.Steps[0].Transactions[0][20] = byte(t.rng.IntN(256)) // from 0xbd on it is invalid
			signed, _ = operators.SignRound(t.genesis.ID(), signed.Height, signed.Round, signed.Subblock, t.liar.key)
			b.Data.Txs[0] = signed.Encode()
		}
		return rehashed(b)
	})},
	{name: "two encodings", lie: reproposes(func(t *tap, b *cmtproto.Block) *types.PartSet {
		return []encoding{padded, padded, smallParts, otherRound, otherHeight}[t.rng.IntN(5)](b)
	})},
	{name: "damaged blocks", lie: reproposes(func(t *tap, b *cmtproto.Block) *types.PartSet {
		if t.rng.IntN(2) == 0 {
			return types.NewPartSetFromData(t.damage(encoded(0, b).data), types.BlockPartSizeBytes)
		}
		b.Data.Txs = append(b.Data.Txs, t.junk())
		return rehashed(b)
	})},
	{name: "blocks with false evidence", lie: reproposes(func(t *tap, b *cmtproto.Block) *types.PartSet {
		list := types.EvidenceData{Evidence: types.EvidenceList{t.falseEvidence()}}
		if pb, err := list.ToProto(); err == nil {
			b.Evidence, b.Header.EvidenceHash = *pb, list.Hash()
		}
		return canonical(b)
	})},

	{name: "two votes", lie: revotes(func(t *tap, v *cmtproto.Vote) []message {
		other := *v
		other.BlockID = (cmtproto.BlockID{})
		if t.rng.IntN(2) == 0 {
			other.BlockID = t.anyBlock()
		}
		return []message{t.signVote(&other), t.signVote(v)}[:1+t.rng.IntN(2)]
	})},
	{name: "votes with false times and rounds", lie: revotes(func(t *tap, v *cmtproto.Vote) []message {
		v.Timestamp = v.Timestamp.Add(time.Duration(t.rng.IntN(5)-2) * time.Hour)
		v.Round += []int32{0, 0, 1, 1000, math.MaxInt32 - v.Round}[t.rng.IntN(5)]
		return []message{t.signVote(v)}
	})},
	{name: "false extensions", lie: revotes(func(t *tap, v *cmtproto.Vote) []message {
		version := max(t.genesis.Params.Version, protocol.V1)
		e, _ := agreed.DecodeExtension(v.Extension, version)
		switch t.rng.IntN(5) {
		case 0:
			e.Ready = nil
		case 1:
			e.Ready = []sequence.ChainID{sequence.ChainID(t.rng.Uint64())}
		case 2:
			e.Lane = t.junk()
		case 3:
			e.Signature = t.damage(e.Signature)
		}
		v.Extension = e.Encode(version)
		if t.rng.IntN(5) == 0 {
			v.Extension = t.damage(v.Extension)
		}
		return []message{t.signVote(v)}
	})},
	{name: lateJunk, alone: true, lie: revotes(func(t *tap, v *cmtproto.Vote) []message {
		v.Extension = []byte("junk")
		machine := t.wire.honest.machine
		t.later(t.signVote(v), func() bool { return int64(machine.height()) >= v.Height })
		return nil
	})},
	{name: "false claims of votes", lie: injects(func(t *tap) []message {
		return []message{
			encoded(consensus.StateChannel, (&cmtcons.VoteSetMaj23{Height: t.height, Type: cmtproto.PrecommitType, BlockID: t.anyBlock()}).Wrap().(*cmtcons.Message)),
			encoded(consensus.StateChannel, (&cmtcons.HasVote{Height: t.height, Type: cmtproto.PrevoteType, Index: t.rng.Int32N(8)}).Wrap().(*cmtcons.Message)),
			encoded(consensus.StateChannel, (&cmtcons.NewRoundStep{Height: t.height + 1<<40, Step: 1}).Wrap().(*cmtcons.Message)),
		}[t.rng.IntN(3):][:1]
	})},

	// It does not vote meanwhile, so each honest node is needed.
	{name: "old evidence", alone: true, lie: func(t *tap, m message) []message {
		if m.channel == consensus.DataChannel || m.channel == consensus.VoteChannel {
			return nil
		}
		return injects(func(t *tap) []message { return evidenceMessage(t.votedTwice(2)) })(t, m)
	}},
	{name: "much evidence", lie: injects(func(t *tap) (out []message) {
		for range 100 {
			out = append(out, evidenceMessage(t.votedTwice(max(1, t.height-2)))...)
		}
		return out
	})},
	{name: "false evidence", lie: injects(func(t *tap) []message { return evidenceMessage(t.falseEvidence()) })},

	{name: "junk of each gossip kind", lie: injects(func(t *tap) []message {
		return []message{gossipMessage(gossip.Kind(t.rng.IntN(int(gossip.Forecast)+2)), t.junk())}
	})},
	{name: "false forecasts", lie: injects(func(t *tap) []message { return t.falseForecast(1, true) })},
	{name: "forecasts without end", lie: injects(func(t *tap) []message { return t.falseForecast(20, false) })},
	{name: "signed gossip", lie: injects((*tap).signedGossip)},
	{name: "damaged gossip", lie: injects(func(t *tap) []message {
		all := t.signedGossip()
		m := all[t.rng.IntN(len(all))]
		m.data = t.damage(m.data)
		return []message{m}
	})},
	{name: "floods gossip", lie: injects(func(t *tap) (out []message) {
		for range 300 {
			out = append(out, gossipMessage(gossip.Bundle, t.junk()))
		}
		return out
	})},

	{name: "false heights to who returns", returning: true, lie: func(t *tap, m message) []message {
		var sync bcproto.Message
		if m.channel != blocksync.BlocksyncChannel || sync.Unmarshal(m.data) != nil {
			return []message{m}
		}
		if status := sync.GetStatusResponse(); status != nil {
			status.Height += []int64{5, 1000, 1 << 40}[t.rng.IntN(3)]
			return []message{encoded(m.channel, &sync)}
		}
		return slices.Repeat([]message{m}, int(t.seed%2))
	}},
	{name: "false blocks to who returns", returning: true, lie: func(t *tap, m message) []message {
		var sync bcproto.Message
		if m.channel != blocksync.BlocksyncChannel || sync.Unmarshal(m.data) != nil || sync.GetBlockResponse() == nil {
			return []message{m}
		}
		switch r := sync.GetBlockResponse(); t.rng.IntN(4) {
		case 0:
			r.Block.Data.Txs = append(r.Block.Data.Txs, t.junk())
			rehashed(r.Block)
		case 1:
			r.ExtCommit.ExtendedSignatures[t.rng.IntN(4)].Extension = t.junk()
		case 2:
			r.ExtCommit.ExtendedSignatures[t.rng.IntN(4)] = cmtproto.ExtendedCommitSig{BlockIdFlag: cmtproto.BlockIDFlagAbsent}
		default:
			r.ExtCommit = nil
		}
		return []message{encoded(m.channel, &sync)}
	}},
}

func (t *tap) junk() []byte {
	out := make([]byte, 1+t.rng.IntN(200))
	for i := range out {
		out[i] = byte(t.rng.IntN(256))
	}
	return out
}

func (t *tap) damage(data []byte) []byte {
	if data = bytes.Clone(data); len(data) > 0 {
		data[t.rng.IntN(len(data))] ^= 1 << t.rng.IntN(8)
	}
	return data
}

func (t *tap) anyBlock() cmtproto.BlockID {
	hash := crypto.Keccak256(t.junk())
	return cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}}
}

// injects adds messages once in each height.
func injects(more func(*tap) []message) func(*tap, message) []message {
	return func(t *tap, m message) []message {
		if step := m.consensus().GetNewRoundStep(); step == nil || step.Step != uint32(cstypes.RoundStepNewHeight) {
			return []message{m}
		}
		return append(more(t), m)
	}
}

func (t *tap) ownVote(m message) *cmtproto.Vote {
	if v := m.consensus().GetVote(); v != nil && v.Vote != nil && bytes.Equal(v.Vote.ValidatorAddress, t.key.PubKey().Address()) {
		return v.Vote
	}
	return nil
}

// revotes replaces the liar's votes.
func revotes(change func(*tap, *cmtproto.Vote) []message) func(*tap, message) []message {
	return func(t *tap, m message) []message {
		if v := t.ownVote(m); v != nil && v.Timestamp.Year() < 9000 {
			return change(t, v)
		}
		return []message{m}
	}
}

func (t *tap) signVote(v *cmtproto.Vote) message {
	v.Signature, _ = t.key.Sign(types.VoteSignBytes(t.genesis.Set, v))
	if v.Type == cmtproto.PrecommitType && len(v.BlockID.Hash) > 0 {
		v.ExtensionSignature, _ = t.key.Sign(types.VoteExtensionSignBytes(t.genesis.Set, v))
	} else {
		v.Extension, v.ExtensionSignature = nil, nil
	}
	return encoded(consensus.VoteChannel, (&cmtcons.Vote{Vote: v}).Wrap().(*cmtcons.Message))
}

// reproposes replaces the liar's blocks. Its votes follow in every other turn.
func reproposes(change func(*tap, *cmtproto.Block) *types.PartSet) func(*tap, message) []message {
	return func(t *tap, m message) []message {
		said := m.consensus()
		if p := said.GetProposal(); p != nil && t.key.PubKey().VerifySignature(types.ProposalSignBytes(t.genesis.Set, &p.Proposal), p.Proposal.Signature) {
			t.held = &p.Proposal
			return nil
		}
		if v := t.ownVote(m); v != nil {
			if id, ok := t.forged[string(v.BlockID.Hash)]; ok {
				v.BlockID = id.ToProto()
				return []message{t.signVote(v)}
			}
		}
		part, p, block := said.GetBlockPart(), t.held, new(cmtproto.Block)
		if part == nil || p == nil || part.Height != p.Height || part.Round != p.Round || block.Unmarshal(part.Part.Bytes) != nil || len(block.Data.Txs) == 0 {
			return []message{m}
		}
		t.held = nil
		parts := change(t, block)
		header, _ := types.HeaderFromProto(&block.Header)
		id := types.BlockID{Hash: header.Hash(), PartSetHeader: parts.Header()}
		if p.Height/4%2 == 0 {
			t.forged[string(p.BlockID.Hash)] = id
		}
		p.BlockID = id.ToProto()
		p.Signature, _ = t.key.Sign(types.ProposalSignBytes(t.genesis.Set, p))
		out := []message{encoded(m.channel, (&cmtcons.Proposal{Proposal: *p}).Wrap().(*cmtcons.Message))}
		for i := range int(parts.Total()) {
			pb, _ := parts.GetPart(i).ToProto()
			out = append(out, encoded(m.channel, (&cmtcons.BlockPart{Height: p.Height, Round: p.Round, Part: *pb}).Wrap().(*cmtcons.Message)))
		}
		return out
	}
}

func rehashed(b *cmtproto.Block) *types.PartSet {
	b.Header.DataHash = types.ToTxs(b.Data.Txs).Hash()
	return canonical(b)
}

// doubleVote makes evidence against a founder. It is valid with the time of the height's block.
func (o *operator) doubleVote(key cmtcrypto.PrivKey, height int64, at time.Time) *types.DuplicateVoteEvidence {
	twice, err := types.NewMockDuplicateVoteEvidenceWithValidator(height, at, types.MockPV{PrivKey: key}, o.genesis.Set)
	if err != nil {
		panic(err)
	}
	voters := agreed.Genesis(o.genesis).Now
	index, voter := voters.GetByAddress(key.PubKey().Address())
	twice.VoteA.ValidatorIndex, twice.VoteB.ValidatorIndex = index, index
	twice.ValidatorPower, twice.TotalVotingPower = voter.VotingPower, voters.TotalVotingPower()
	return twice
}

func (t *tap) votedTwice(height int64) *types.DuplicateVoteEvidence {
	at := t.genesis.Time
	if meta := t.history.LoadBlockMeta(height); meta != nil {
		at = meta.Header.Time
	}
	return t.liar.doubleVote(t.key, height, at)
}

// falseEvidence is wrong in a way that some nodes can see, or all.
func (t *tap) falseEvidence() types.Evidence {
	twice := t.votedTwice([]int64{2, max(1, t.height-2)}[t.rng.IntN(2)])
	switch t.rng.IntN(4) {
	case 0:
		twice.Timestamp = twice.Timestamp.Add(time.Second)
	case 1:
		twice.TotalVotingPower++
	case 2:
		twice.VoteA.Signature = t.damage(twice.VoteA.Signature)
	default:
		framed := agreed.VoterOf(t.honest[t.rng.IntN(3)].keys.ConsensusKey)
		twice.VoteA.ValidatorAddress, twice.VoteB.ValidatorAddress = framed[:], framed[:]
	}
	return twice
}

func evidenceMessage(ev types.Evidence) []message {
	pb, err := types.EvidenceToProto(ev)
	if err != nil {
		panic(err)
	}
	return []message{encoded(evidence.EvidenceChannel, &cmtproto.EvidenceList{Evidence: []cmtproto.Evidence{*pb}})}
}

func gossipMessage(kind gossip.Kind, data []byte) message {
	return encoded(0x71, &gogotypes.BytesValue{Value: protocol.Frames{{Kind: uint8(kind), Data: data}}.Encode()})
}

// signedGossip returns a well-formed message of each kind that the rotation reads itself.
func (t *tap) signedGossip() []message {
	set, key, height := t.genesis.ID(), t.liar.key, uint64(t.height)
	remove := operators.Change{Kind: operators.RemoveOperator, Operator: operators.Operator{Address: t.honest[t.rng.IntN(3)].address()}, Nonce: t.rng.Uint64(), Expiry: 100_000}
	amend := operators.Change{Kind: operators.Amend, Nonce: t.rng.Uint64(), Expiry: 100_000, Amendment: operators.Amendment{Revision: 1, Params: protocol.Default(), Force: true}}
	amend.Amendment.Params.Subblocks = 7
	removal, _ := operators.SignChange(set, remove, key)
	amendment, _ := operators.SignChange(set, amend, key)
	claim, _ := operators.SignClaim(set, height, key, t.key.Bytes())
	greeting, _ := crypto.Sign(gossip.GreetingDigest(set, p2p.ID(t.wire.honest.keys.NodeID)).Bytes(), key)
	signed, _ := operators.SignRound(set, height, 0, &sequence.Subblock{Version: protocol.V2, Slot: sequence.Slot(t.rng.Uint32())}, key)

	members := operators.NewSet(t.genesis)
	stated := (*certify.State)(nil).Next(height-min(height, t.rng.Uint64N(3)), signed, members, members)
	signature, _ := certify.NewCollector(stated).Sign(keys.Local(key))
	sighting := func(what byte, v any) message {
		data, _ := rlp.EncodeToBytes(v)
		return gossipMessage(gossip.Sighting, append([]byte{what}, data...))
	}
	handOver, _ := rlp.EncodeToBytes(&client.Certificate{Statement: stated.Statement, Signers: stated.Signers, Signatures: []hexutil.Bytes{signature}})
	out := []message{
		gossipMessage(gossip.Change, removal.Encode()), gossipMessage(gossip.Amendment, amendment.Encode()), gossipMessage(gossip.Claim, claim.Encode()),
		gossipMessage(gossip.Greeting, greeting), gossipMessage(gossip.HandOver, handOver), gossipMessage(gossip.Direct, []byte{byte(t.rng.IntN(2))}),
		gossipMessage(gossip.Announcement, protocol.Announcement{Newest: t.rng.Uint64N(9)}.Encode()), gossipMessage(gossip.Throttle, t.junk()),
		sighting(sightedHeader, signed.Header()), sighting(sightedStatement, []any{&stated.Statement, signature}),
	}
	// The node's own vote, as if the liar had seen it elsewhere.
	for _, m := range t.past {
		if v := m.consensus().GetVote(); v != nil && agreed.Voter(v.Vote.ValidatorAddress) == agreed.VoterOf(t.wire.honest.keys.ConsensusKey) {
			return append(out, gossipMessage(gossip.Sighting, append([]byte{sightedVote}, encoded(0, v.Vote).data...)))
		}
	}
	return out
}
