package cometbft

import (
	"context"
	"fmt"
	"slices"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// extension is what a vote carries.
type extension struct {
	ready  []sequence.ChainID
	wanted bool // the voter wants the lane to start; only in protocol version 1
	lane   []byte
	// signature is of the statement of the height before, if that is of protocol version 2 or later.
	signature []byte
}

// Kinds of the frames of a vote.
const (
	frameReady uint8 = iota
	frameLane
	frameSignature
)

// maxFramingBytes is what a vote may have besides its ready chains and its lane data. All nodes store votes.
const maxFramingBytes = 256

// laneWanted is among the ready chains of an operator that wants the lane to start. No chain has this ID, so programs that
// do not know the lane accept the vote.
const laneWanted sequence.ChainID = 0

// encode returns the form of a protocol version: frames, or in version 1 the ready chains and then the lane data.
func (e extension) encode(version uint64) []byte {
	if version < protocol.V2 {
		if e.wanted {
			e.ready = append([]sequence.ChainID{laneWanted}, e.ready...)
		}
		return append(encodeReady(e.ready), e.lane...)
	}
	frames := protocol.Frames{{Kind: frameReady, Data: encodeReady(e.ready)}}
	if len(e.lane) > 0 {
		frames = append(frames, protocol.Frame{Kind: frameLane, Data: e.lane})
	}
	if len(e.signature) > 0 {
		frames = append(frames, protocol.Frame{Kind: frameSignature, Data: e.signature})
	}
	return frames.Encode()
}

func decodeExtension(data []byte, version uint64) (e extension, err error) {
	if version < protocol.V2 {
		return decodeUnframed(data)
	}
	frames, err := protocol.DecodeFrames(data)
	if err != nil {
		return e, err
	}
	ready := frames.Get(frameReady)
	e.lane = frames.Get(frameLane)
	e.signature = frames.Get(frameSignature)
	if other := len(data) - len(ready) - len(e.lane); other > maxFramingBytes {
		return e, fmt.Errorf("%d bytes besides ready chains and lane data, at most %d", other, maxFramingBytes)
	}
	e.ready, err = decodeReady(ready)
	return e, err
}

func decodeUnframed(data []byte) (e extension, err error) {
	if _, e.lane, err = rlp.SplitList(data); err != nil {
		return e, fmt.Errorf("ready chains: %w", err)
	}
	e.ready, err = decodeReady(data[:len(data)-len(e.lane)])
	e.wanted = len(e.ready) > 0 && e.ready[0] == laneWanted
	if e.wanted {
		e.ready = e.ready[1:]
	}
	return e, err
}

// maxReadyBytes bounds the encoding: nine bytes for a chain, and the list's head.
const maxReadyBytes = 9*operators.MaxChains + 4

// encodeReady encodes the chains that an operator is ready for, for its votes. Chains above the limit
// are left out.
func encodeReady(chains []sequence.ChainID) []byte {
	chains = slices.Clone(chains)
	slices.Sort(chains)
	chains = slices.Compact(chains)
	enc, err := rlp.EncodeToBytes(chains[:min(len(chains), operators.MaxChains)])
	if err != nil { // numbers have an RLP form
		panic(err)
	}
	return enc
}

// decodeReady decodes the chains of a vote.
func decodeReady(data []byte) ([]sequence.ChainID, error) {
	if len(data) > maxReadyBytes {
		return nil, fmt.Errorf("%d bytes of ready chains, at most %d", len(data), maxReadyBytes)
	}
	var chains []sequence.ChainID
	if err := rlp.DecodeBytes(data, &chains); err != nil {
		return nil, fmt.Errorf("ready chains: %w", err)
	}
	if len(chains) > operators.MaxChains {
		return nil, fmt.Errorf("%d ready chains, at most %d", len(chains), operators.MaxChains)
	}
	for i := 1; i < len(chains); i++ {
		if chains[i-1] >= chains[i] {
			return nil, fmt.Errorf("ready chains are not ascending: %s is before %s", chains[i-1], chains[i])
		}
	}
	return chains, nil
}

func (a *app) ExtendVote(context.Context, *abci.RequestExtendVote) (*abci.ResponseExtendVote, error) {
	s := a.current()
	signature, err := a.signStatement(s)
	if err != nil {
		a.log.Error("This node cannot vote", "height", s.height+1, "err", err)
		return &abci.ResponseExtendVote{}, nil // see extendedVoter
	}
	e := extension{ready: a.machine.Ready(), signature: signature}
	e.wanted, e.lane = a.cfg.Lane.Vote()
	return &abci.ResponseExtendVote{VoteExtension: e.encode(s.nextVersion())}, nil
}

func (a *app) VerifyVoteExtension(_ context.Context, req *abci.RequestVerifyVoteExtension) (*abci.ResponseVerifyVoteExtension, error) {
	e, err := decodeExtension(req.VoteExtension, a.current().nextVersion())
	if limit := a.cfg.Lane.VoteBytes(); err == nil && len(e.lane) > limit {
		err = fmt.Errorf("%d bytes for encrypted bundles, at most %d now", len(e.lane), limit)
	}
	if err == nil {
		err = a.takeSignature(a.current(), voter(req.ValidatorAddress), e.signature)
	}
	if err != nil {
		a.cfg.Metrics.VoteRefused()
		a.log.Warn("Vote with a bad extension is refused", "height", req.Height, "operator", a.current().operator(voter(req.ValidatorAddress)), "err", err)
		return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_REJECT}, nil
	}
	return &abci.ResponseVerifyVoteExtension{Status: abci.ResponseVerifyVoteExtension_ACCEPT}, nil
}
