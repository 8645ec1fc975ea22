package lane

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Sharing is what an operator gossips from protocol version 3 on, once it has committed a listing. So the next subblock can open
// the envelopes. Votes repeat the shares.
type Sharing struct {
	Set       common.Hash
	Height    uint64 // of the lane
	Shares    []sequence.Opened
	Signature []byte // with the operator key
	// Keygen is a message about a key that is too long for the votes of some remote signers.
	Keygen []byte `rlp:"optional"`
}

func (m Sharing) signed() []byte {
	m.Signature = nil
	return slices.Concat([]byte("op-shared-sequencer/shares/1"), encode(&m))
}

const (
	maxSharingBytes = 192 << 10
	shortKeygen     = 600 // bytes that fit any vote
	// sharingHeights is how far a Sharing may be from this node's height. An operator can have one flooded for each.
	sharingHeights = 2
)

// ErrStale says that this node cannot use a Sharing, which one at another height may.
var ErrStale = errors.New("shares of another height or set")

// Shares returns this operator's Sharing for the agreed state, nil if there is nothing to share.
func (l *Lane) Shares() []byte {
	l.mu.Lock()
	s, holds := l.state, l.holds()
	l.mu.Unlock()
	if !holds || l.operator == nil {
		return nil
	}
	m := Sharing{Set: s.Set, Height: s.Height}
	if own := l.ownMessage(s); len(own) > shortKeygen && len(own) <= maxSharingBytes {
		m.Keygen = own
	}
	m.Shares = l.unopened(s, maxSharingBytes-len(m.Keygen))
	if len(m.Shares)+len(m.Keygen) == 0 {
		return nil
	}
	var err error
	if m.Signature, err = l.cfg.Operator.Sign(m.signed()); err != nil {
		l.cfg.Log.Warn("Shares of encrypted bundles wait for this operator's next vote", "err", err)
		return nil
	}
	return encode(&m)
}

// TakeShares takes another operator's Sharing. Errors: ErrKnown and ErrStale; any other is for malformed data.
func (l *Lane) TakeShares(data []byte) error {
	var m Sharing
	if err := rlp.DecodeBytes(data, &m); err != nil {
		return fmt.Errorf("shares of encrypted bundles: %w", err)
	}
	key, err := crypto.SigToPub(crypto.Keccak256(m.signed()), m.Signature)
	if err != nil {
		return fmt.Errorf("signature of shares of encrypted bundles: %w", err)
	}
	from := crypto.PubkeyToAddress(*key)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch s, was := l.state, l.told[from]; {
	case s == nil || !m.isCurrent(s):
		return ErrStale
	case !slices.ContainsFunc(l.members, func(o keygen.Member) bool { return o.Address == from }):
		return ErrStale
	case l.isSelf(from) || was != nil && was.height >= m.Height:
		return ErrKnown
	}
	l.told[from] = &heard{height: m.Height, keygen: m.Keygen, shares: byEnvelope(m.Shares)}
	close(l.news)
	l.news = make(chan struct{})
	return nil
}

// isCurrent says whether a sharing is of a state's set, and near its height.
func (m Sharing) isCurrent(s *State) bool {
	return m.Set == s.Set && m.Height <= s.Height+sharingHeights && m.Height+sharingHeights >= s.Height
}

// Awaited is for a leader before Plan. It returns nil unless shares of the envelopes that were just listed are on their way, and
// otherwise a channel that is closed when some have come.
func (l *Lane) Awaited() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.holds() || l.turn.plans > 0 {
		return nil
	}
	for i := range l.state.Queue {
		if e := &l.state.Queue[i]; e.Height == l.state.Height && l.enough(e, l.state.keyOf(e)) == nil {
			return l.news
		}
	}
	return nil
}
