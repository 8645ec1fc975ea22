package sequence

import (
	"encoding/binary"
	"fmt"
)

// Submission is a waiting bundle as one operator passes it to another, from protocol version 2 on. No ending up to Height
// applies to it. That tells a bundle that was sent again from a late copy of one that has ended.
type Submission struct {
	Height uint64
	Bundle *Bundle
}

// heightSize is the size of a submission's height, in bytes.
const heightSize = 8

// Encode returns the height, big-endian, and then the bundle's encoding.
func (s Submission) Encode() []byte {
	return append(binary.BigEndian.AppendUint64(nil, s.Height), s.Bundle.Encode()...)
}

// SplitSubmission returns the height of an encoded submission, and its encoded bundle.
func SplitSubmission(data []byte) (height uint64, bundle []byte, err error) {
	if len(data) < heightSize {
		return 0, nil, fmt.Errorf("%w submission: %d bytes, expected a height of %d and a bundle", ErrMalformed, len(data), heightSize)
	}
	return binary.BigEndian.Uint64(data), data[heightSize:], nil
}
