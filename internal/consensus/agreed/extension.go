package agreed

import (
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Extension is what a precommit carries.
type Extension struct {
	Ready  []sequence.ChainID // that the voter can build on
	Wanted bool               // the voter wants the lane to start; only in protocol version 1
	Lane   []byte
	// Signature is of the statement of the height before, if that is of protocol version 2 or later.
	Signature []byte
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

// Encode returns the form of a protocol Version: frames, or in version 1 the ready chains and then the lane data.
func (e Extension) Encode(version uint64) []byte {
	if version < protocol.V2 {
		if e.Wanted {
			e.Ready = append([]sequence.ChainID{laneWanted}, e.Ready...)
		}
		return append(encodeReady(e.Ready), e.Lane...)
	}
	frames := protocol.Frames{{Kind: frameReady, Data: encodeReady(e.Ready)}}
	if len(e.Lane) > 0 {
		frames = append(frames, protocol.Frame{Kind: frameLane, Data: e.Lane})
	}
	if len(e.Signature) > 0 {
		frames = append(frames, protocol.Frame{Kind: frameSignature, Data: e.Signature})
	}
	return frames.Encode()
}

// DecodeExtension reads what Encode wrote.
func DecodeExtension(data []byte, version uint64) (e Extension, err error) {
	if version < protocol.V2 {
		return decodeUnframed(data)
	}
	frames, err := protocol.DecodeFrames(data)
	if err != nil {
		return e, err
	}
	ready := frames.Get(frameReady)
	e.Lane = frames.Get(frameLane)
	e.Signature = frames.Get(frameSignature)
	if other := len(data) - len(ready) - len(e.Lane); other > maxFramingBytes {
		return e, fmt.Errorf("%d bytes besides ready chains and lane data, at most %d", other, maxFramingBytes)
	}
	e.Ready, err = decodeReady(ready)
	return e, err
}

func decodeUnframed(data []byte) (e Extension, err error) {
	if _, e.Lane, err = rlp.SplitList(data); err != nil {
		return e, fmt.Errorf("ready chains: %w", err)
	}
	e.Ready, err = decodeReady(data[:len(data)-len(e.Lane)])
	e.Wanted = len(e.Ready) > 0 && e.Ready[0] == laneWanted
	if e.Wanted {
		e.Ready = e.Ready[1:]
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
