package operators

import (
	"bytes"
	"crypto/ecdsa"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/market/budget"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// SignedSubblock is a subblock with its leader's signature: what a leader proposes.
type SignedSubblock struct {
	Height    uint64 // place in the agreement history, from 1
	Subblock  *sequence.Subblock
	Signature Signature
	// Round is the one that the leader signed for, from protocol version 2 on. It is outside of the subblock, which may be
	// built before its round is known.
	Round uint64 `rlp:"optional"`
	// Ratification comes into force after a subblock that seals its slot. The leader's signature does not cover it.
	Ratification *Ratification `rlp:"nil,optional"`

	hash common.Hash // the subblock's; zero if it was not worked out yet
}

// Limits of what is decoded.
type Limits struct {
	// Bytes of the encoding.
	Bytes int
	// Items is the number of RLP items in it, lists included. An item of one byte takes
	// many in memory. A transaction is one item, a step six, an opening about twenty.
	Items int
}

// DefaultLimits are the protocol's.
var DefaultLimits = Limits(budget.Protocol.Subblock)

// View says what a subblock's leader could see of the chains' heads and of L1:
// keccak256 over (uint256 chain, bytes32 parent hash, bytes32 L1 origin hash) of each
// opening, in order. It is zero for a subblock that does not begin a slot. In protocol version 1, a
// leader signs one subblock for a height and this view.
func View(sub *sequence.Subblock) common.Hash {
	if sub.Index != 0 {
		return common.Hash{}
	}
	buf := make([]byte, 0, 96*len(sub.Openings))
	for i := range sub.Openings {
		o := &sub.Openings[i]
		var chain common.Hash
		binary.BigEndian.PutUint64(chain[24:], uint64(o.Chain))
		buf = append(buf, chain[:]...)
		buf = append(buf, o.ParentHash[:]...)
		buf = append(buf, o.L1Origin.Hash[:]...)
	}
	return crypto.Keccak256Hash(buf)
}

var roundDomain = crypto.Keccak256Hash([]byte("op-shared-sequencer/round/1"))

// View is what, with the height, a leader signs only one subblock for. From protocol version 2 on it stands for the round.
func (s *SignedSubblock) View() common.Hash {
	if s.Subblock.Protocol() < protocol.V2 {
		return View(s.Subblock)
	}
	var round common.Hash
	binary.BigEndian.PutUint64(round[24:], s.Round)
	return crypto.Keccak256Hash(roundDomain[:], round[:])
}

// SignSubblock signs without any memory of what was signed before: for tests, and for
// leaders that lie. Leaders use a Signer.
func SignSubblock(setID common.Hash, height uint64, sub *sequence.Subblock, key *ecdsa.PrivateKey) (*SignedSubblock, error) {
	return SignRound(setID, height, 0, sub, key)
}

// SignRound is SignSubblock for a round. Subblocks of protocol version 1 have round 0.
func SignRound(setID common.Hash, height, round uint64, sub *sequence.Subblock, key *ecdsa.PrivateKey) (*SignedSubblock, error) {
	s := &SignedSubblock{Height: height, Subblock: sub, Round: round, hash: sub.Hash()}
	if err := s.sign(setID, keys.Local(key)); err != nil {
		return nil, fmt.Errorf("sign subblock %d of slot %d at height %d: %w", sub.Index, sub.Slot, height, err)
	}
	return s, nil
}

func (s *SignedSubblock) sign(setID common.Hash, key keys.Key) error {
	signature, err := sign(subblockMessage(setID, s.Height, s.View(), s.Hash()), key)
	if err == nil {
		s.Signature = signature
	}
	return err
}

// Hash is the subblock's. It was worked out once: that takes longer than all else here.
func (s *SignedSubblock) Hash() common.Hash {
	if s.hash == (common.Hash{}) {
		return s.Subblock.Hash()
	}
	return s.hash
}

// Digest is what the leader signed.
func (s *SignedSubblock) Digest(setID common.Hash) common.Hash {
	return SubblockDigest(setID, s.Height, s.View(), s.Hash())
}

// Leader recovers who signed. Whether it was its turn is the rotation's to say.
func (s *SignedSubblock) Leader(setID common.Hash) (common.Address, error) {
	leader, err := s.Signature.recover(s.Digest(setID))
	if err != nil {
		return common.Address{}, fmt.Errorf("subblock %d of slot %d at height %d: %w", s.Subblock.Index, s.Subblock.Slot, s.Height, err)
	}
	return leader, nil
}

// Encode is the canonical encoding: RLP of the fields in their order.
func (s *SignedSubblock) Encode() []byte { return mustEncode(s) }

// DecodeSignedSubblock reads what Encode wrote and checks that it is well formed.
func DecodeSignedSubblock(data []byte, limits Limits) (*SignedSubblock, error) {
	fail := func(err error) (*SignedSubblock, error) {
		return nil, fmt.Errorf("%w signed subblock: %w", ErrMalformed, err)
	}
	if len(data) > limits.Bytes {
		return fail(fmt.Errorf("%d bytes, at most %d", len(data), limits.Bytes))
	}
	if err := countItems(data, limits.Items); err != nil {
		return fail(err)
	}
	s := new(SignedSubblock)
	if err := rlp.DecodeBytes(data, s); err != nil {
		return fail(err)
	}
	if s.Height == 0 {
		return fail(fmt.Errorf("height 0"))
	}
	if err := s.Subblock.Check(); err != nil {
		return fail(err)
	}
	if s.Round != 0 && s.Subblock.Protocol() < protocol.V2 {
		return fail(errors.New("protocol version 1 states no round"))
	}
	if s.Ratification != nil {
		if !s.Subblock.Last() {
			return fail(errors.New("it has a ratification, and does not seal its slot"))
		}
		if err := s.Ratification.Check(); err != nil {
			return fail(err)
		}
	}
	// What is optional could be spelt out: one subblock has one encoding.
	if !encodesTo(s, data) {
		return fail(errors.New("not the canonical encoding"))
	}
	s.hash = sequence.HashSubblock(second(data))
	return s, s.Signature.Check()
}

// encodesTo says whether data is the encoding of v, without making a copy of it.
func encodesTo(v any, data []byte) bool {
	rest := expected(data)
	return rlp.Encode(&rest, v) == nil && len(rest) == 0
}

// expected is a writer that fails unless it gets these bytes.
type expected []byte

func (e *expected) Write(p []byte) (int, error) {
	rest, ok := bytes.CutPrefix(*e, p)
	if !ok {
		return 0, errors.New("other bytes")
	}
	*e = rest
	return len(p), nil
}

// second is the second item of a list that was decoded.
func second(list []byte) []byte {
	content, _, _ := rlp.SplitList(list)
	_, _, content, _ = rlp.Split(content)
	_, _, rest, _ := rlp.Split(content)
	return content[:len(content)-len(rest)]
}

// countItems walks an encoding without allocating, and fails when it has more items than allowed.
func countItems(data []byte, limit int) error {
	left := limit
	var walk func(b []byte, depth int) error
	walk = func(b []byte, depth int) error {
		for len(b) > 0 {
			if left--; left < 0 {
				return fmt.Errorf("more than %d items", limit)
			}
			kind, content, rest, err := rlp.Split(b)
			if err != nil {
				return err
			}
			if kind == rlp.List {
				if depth == 0 {
					return fmt.Errorf("lists are nested too deep")
				}
				if err := walk(content, depth-1); err != nil {
					return err
				}
			}
			b = rest
		}
		return nil
	}
	return walk(data, 12)
}
