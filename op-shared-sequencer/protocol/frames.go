package protocol

import (
	"fmt"

	"github.com/ethereum/go-ethereum/rlp"
)

// Frame is a piece of a message. Readers skip kinds that they do not know.
type Frame struct {
	Kind uint8
	Data []byte
}

// Frames are the form of vote extensions, gossip and state digests from version 2 on.
type Frames []Frame

// MaxFrames is the most frames in one list.
const MaxFrames = 64

// Encode returns the RLP list.
func (f Frames) Encode() []byte { return encode(f) }

// Get returns the data of the first frame of a kind, nil if there is none.
func (f Frames) Get(kind uint8) []byte {
	for _, frame := range f {
		if frame.Kind == kind {
			return frame.Data
		}
	}
	return nil
}

// DecodeFrames reads 1 to MaxFrames frames, none of them empty.
func DecodeFrames(data []byte) (Frames, error) {
	content, _, err := rlp.SplitList(data)
	if err != nil {
		return nil, fmt.Errorf("frames: %w", err)
	}
	// Counted first: a frame takes ten times as much memory as its shortest encoding.
	if n, err := rlp.CountValues(content); err != nil || n == 0 || n > MaxFrames {
		return nil, fmt.Errorf("expected a list of 1 to %d frames", MaxFrames)
	}
	var f Frames
	if err := rlp.DecodeBytes(data, &f); err != nil {
		return nil, fmt.Errorf("frames: %w", err)
	}
	for _, frame := range f {
		if len(frame.Data) == 0 {
			return nil, fmt.Errorf("a frame of kind %d is empty", frame.Kind)
		}
	}
	return f, nil
}

func encode(v any) []byte {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}
