package sequence

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
)

// Ending is a leader's word that a waiting bundle is not to run. Nobody checks it, so it takes effect only once leaders
// with more than a third of the power have listed the bundle. Package bundlepool counts them.
type Ending struct {
	Tag  Tag
	Kind EndingKind
	// Why is encrypted for those who know the bundle's hash. It may be empty.
	Why []byte
}

// Tag names a bundle without revealing its hash, with which anybody could fetch its signed transactions.
type Tag [16]byte

// Cmp compares two tags as big-endian numbers.
func (t Tag) Cmp(other Tag) int { return bytes.Compare(t[:], other[:]) }

var endingDomain = crypto.Keccak256([]byte("op-shared-sequencer/ending/1"))

// TagOf returns the tag of the bundle with a hash.
func TagOf(bundle common.Hash) Tag { return Tag(crypto.Keccak256(endingDomain, bundle[:])) }

// EndingKind is one of the constants below.
type EndingKind uint8

// Why a leader lists a bundle.
const (
	EndFailed EndingKind = iota + 1
	EndCancelled
	EndReplaced
)

// Limits of a subblock's endings.
const (
	MaxEndings  = 1024
	MaxWhyBytes = 64 << 10 // of all of them together
)

func (s *Subblock) checkEndings() error {
	if s.Endings != nil && len(s.Endings) == 0 { // RLP would write it, and the subblock would have two hashes
		return errors.New("its list of endings is empty: expected none then")
	}
	if len(s.Endings) > 0 && s.Protocol() < protocol.V2 {
		return fmt.Errorf("it has endings, which begin with protocol version %d", protocol.V2)
	}
	if len(s.Endings) > MaxEndings {
		return fmt.Errorf("%d endings, at most %d", len(s.Endings), MaxEndings)
	}
	size := 0
	for i, e := range s.Endings {
		if e.Kind < EndFailed || e.Kind > EndReplaced {
			return fmt.Errorf("ending %d has the unknown kind %d", i, e.Kind)
		}
		if i > 0 && s.Endings[i-1].Tag.Cmp(e.Tag) >= 0 {
			return fmt.Errorf("ending %d is not ascending by tag", i)
		}
		size += len(e.Why)
	}
	if size > MaxWhyBytes {
		return fmt.Errorf("its endings have %d bytes of reasons, at most %d", size, MaxWhyBytes)
	}
	return nil
}

// Lists says whether the subblock has an ending of the bundle with a hash.
func (s *Subblock) Lists(bundle common.Hash) bool {
	if len(s.Endings) == 0 {
		return false
	}
	_, found := slices.BinarySearchFunc(s.Endings, TagOf(bundle), func(e Ending, tag Tag) int { return e.Tag.Cmp(tag) })
	return found
}
