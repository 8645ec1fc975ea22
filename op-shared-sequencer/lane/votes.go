package lane

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// maxVoteBytes bounds what a vote carries for the lane. CometBFT's messages have 1 MiB at most.
const maxVoteBytes = keygen.MaxMessageBytes + 256<<10

// Vote is what an operator says with its vote, in RLP. It repeats it until a subblock has made that needless.
type Vote struct {
	Keygen []byte
	Shares []sequence.Opened
}

// heard is another operator's newest vote, or Sharing.
type heard struct {
	at     int    // Lane.commits
	height uint64 // of a Sharing
	wanted bool
	data   []byte
	keygen []byte
	shares map[common.Hash][]threshold.Share
}

// Vote returns what this operator's vote for the next subblock carries: before the lane starts only whether it is wanted,
// then only data.
func (l *Lane) Vote() (wanted bool, data []byte) {
	s := l.State()
	if s == nil || l.operator == nil {
		return s == nil && l.cfg.Enabled, nil
	}
	v := Vote{Keygen: l.ownMessage(s)}
	v.Shares = l.unopened(s, maxVoteBytes-len(v.Keygen))
	if len(v.Keygen)+len(v.Shares) == 0 {
		return false, nil
	}
	return false, encode(&v)
}

// Shorten cuts the data of a vote down to some bytes. What is left out travels in a Sharing, in later votes, or in this
// operator's own subblock.
func Shorten(data []byte, room int) []byte {
	var all, v Vote
	if rlp.DecodeBytes(data, &all) != nil {
		return nil
	}
	if len(encode(&Vote{Keygen: all.Keygen})) <= room {
		v.Keygen = all.Keygen
	}
	for n := 1; n <= len(all.Shares) && len(encode(&Vote{v.Keygen, all.Shares[:n]})) <= room; n++ {
		v.Shares = all.Shares[:n]
	}
	if len(v.Keygen)+len(v.Shares) == 0 {
		return nil
	}
	return encode(&v)
}

// unopened returns this operator's shares of the closed envelopes, as far as they fit into some bytes.
//
// Only these shares leave an operator before a subblock opens them. s is the agreed state, so their envelopes' places are fixed.
func (l *Lane) unopened(s *State, room int) (out []sequence.Opened) {
	for i := range s.Queue {
		if e := &s.Queue[i]; !e.open() {
			shares := l.ownShares(e, s.keyOf(e))
			if room -= sharesBytes(len(shares)); room >= 0 && len(shares) > 0 {
				out = append(out, sequence.Opened{Envelope: e.ID, Shares: shares})
			}
		}
	}
	return out
}

func byEnvelope(given []sequence.Opened) map[common.Hash][]threshold.Share {
	shares := map[common.Hash][]threshold.Share{}
	for _, s := range given {
		shares[s.Envelope] = s.Shares
	}
	return shares
}

// VoteBytes is above the length of what any honest vote for the next subblock carries. Operators store votes.
func (l *Lane) VoteBytes() (size int) {
	s := l.State()
	if s == nil {
		return 0
	}
	if size = 512; s.Run != nil { // without a run, a member may ask for one
		size += s.Run.MessageBytes()
	}
	for i := range s.Queue {
		size += sharesBytes(int(s.keyOf(&s.Queue[i]).Threshold))
	}
	return min(size, maxVoteBytes)
}

// sharesBytes is above the length of some shares of an envelope in a vote.
func sharesBytes(shares int) int { return (1 + shares) * (threshold.ShareSize + 2) }

// ownMessage returns what this operator has to say about a key, nil if nothing.
func (l *Lane) ownMessage(s *State) (message []byte) {
	switch r, k := s.Run, s.Newest(); {
	case l.operator == nil || l.cfg.Operator.Ready() != nil:
	case r != nil && r.Expects(r.Place(l.operator.Address), r.Phase):
		message, _ = l.messages.get(func() ([]byte, error) { return l.logged(l.operator.Say(r)) }, r.ID[:], []byte{byte(r.Phase)})
	case r == nil && k != nil && k.Until == 0:
		message, _ = l.messages.get(func() ([]byte, error) { return l.logged(l.operator.Ask(&k.Key)) }, k.ID[:])
	}
	return message
}

func (l *Lane) logged(message []byte, err error) ([]byte, error) {
	if err != nil {
		l.cfg.Log.Warn("This operator has no parts of the key for encrypted bundles for now", "err", err)
	}
	return message, err
}

func (l *Lane) ownShares(e *Entry, k *Key) []threshold.Share {
	if l.operator == nil {
		return nil
	}
	shares, _ := l.shares.get(func() (shares []threshold.Share, _ error) { // a listed envelope has passed the check
		c, err := l.reader.ciphertext(e.ID, e.Envelope, k)
		if err != nil {
			return nil, err
		}
		parts := l.operator.Parts(&k.Key)
		for _, p := range parts[:min(len(parts), int(k.Threshold))] {
			shares = append(shares, c.Share(p))
		}
		return shares, nil
	}, e.ID[:], k.ID[:])
	return shares
}

// Heard takes what an operator's vote for the newest agreed subblock carries. Nonsense counts as nothing.
func (l *Lane) Heard(operator common.Address, wanted bool, data []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isSelf(operator) {
		return
	}
	if was := l.votes[operator]; was != nil && was.wanted == wanted && bytes.Equal(was.data, data) {
		was.at = l.commits
		return
	}
	h := &heard{at: l.commits, wanted: wanted, data: data}
	var v Vote
	if len(data) <= maxVoteBytes && rlp.DecodeBytes(data, &v) == nil {
		h.keygen, h.shares = v.Keygen, byEnvelope(v.Shares)
	}
	l.votes[operator] = h
}

func (l *Lane) isSelf(operator common.Address) bool {
	return l.operator != nil && l.operator.Address == operator
}

// consentHeights is for how many heights a vote says that its operator wants the lane. One that has stopped voting may
// come back with a program that could not follow it.
const consentHeights = 10

// unwilling lists the operators that the start of the lane waits for. Only protocol version 1 asks them.
func (l *Lane) unwilling() (out []common.Address) {
	if l.params.Agreed() {
		return nil
	}
	for _, m := range l.members {
		wanted := l.isSelf(m.Address) && l.cfg.Enabled
		if v := l.votes[m.Address]; v != nil {
			wanted = v.wanted && l.commits-v.at <= consentHeights
		}
		if !wanted {
			out = append(out, m.Address)
		}
	}
	return out
}

// openable returns shares for every envelope that this operator can open in a subblock and that is still closed.
func (l *Lane) openable(st *Step) (out []sequence.Opened) {
	for i := range st.Queue {
		if e := &st.Queue[i]; st.ripe(e) && !e.open() {
			if shares := l.enough(e, st.keyOf(e)); shares != nil {
				out = append(out, sequence.Opened{Envelope: e.ID, Shares: shares})
			}
		}
	}
	return out
}

// enough returns shares that open an envelope or show it to be rubbish, nil if there are too few. It checks their proofs only
// when they do not fit.
func (l *Lane) enough(e *Entry, k *Key) []threshold.Share {
	for {
		shares := l.received(e, k)
		if len(shares) < int(k.Threshold) {
			return nil
		}
		shares = shares[:k.Threshold]
		if _, err := l.reader.combine(e, k, shares); !errors.Is(err, threshold.ErrShares) {
			return shares
		}
		i := slices.IndexFunc(shares, func(s threshold.Share) bool { return !l.reader.Proven(e, k, s) })
		forger := k.Owner(shares[max(i, 0)].Index())
		if !l.forgers[forger] {
			l.forgers[forger] = true
			l.cfg.Log.Error("Operator gave a forged share of an encrypted bundle", "operator", forger, "envelope", e.ID)
		}
		if l.isSelf(forger) {
			return nil
		}
		delete(l.source(forger, e.ID), e.ID)
	}
}

// received returns the shares for an envelope, one for a part at most, from its owner. Those of known forgers come last.
func (l *Lane) received(e *Entry, k *Key) []threshold.Share {
	shares := slices.Clone(l.ownShares(e, k))
	var doubtful []threshold.Share
	for part := range uint8(len(k.Owners)) {
		owner := k.Owner(part)
		given := l.source(owner, e.ID)[e.ID]
		if i := slices.IndexFunc(given, func(s threshold.Share) bool { return s.Index() == part }); i >= 0 && l.forgers[owner] {
			doubtful = append(doubtful, given[i])
		} else if i >= 0 {
			shares = append(shares, given[i])
		}
	}
	return append(shares, doubtful...)
}

// source returns the shares of an operator's vote if they have an envelope, and otherwise those of its Sharing.
func (l *Lane) source(operator common.Address, id common.Hash) map[common.Hash][]threshold.Share {
	for _, h := range []*heard{l.votes[operator], l.told[operator]} {
		if h != nil && len(h.shares[id]) > 0 {
			return h.shares
		}
	}
	return nil
}
