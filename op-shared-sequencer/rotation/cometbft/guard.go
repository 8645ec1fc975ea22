package cometbft

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// A node records each vote before it sends it. So if the set has a signature of this node's key that is newer than its
// record, the node runs on an old copy of its data, or another process has its keys. It then signs nothing until it is
// restarted. It also moves its records past that signature. So a restart is safe once the other process has ended, and
// is stopped in the same way while that process runs.
//
// Signatures come from agreed blocks and from peers (lastvotes.go), while the node syncs: the guard waits for nothing.

// errHeld is why a node does not sign.
var errHeld = errors.New("this node signs nothing: its keys are in use elsewhere")

// position is where a consensus key signs. The steps are those of CometBFT's record.
type position struct {
	height int64
	round  int32
	step   int8
}

const (
	proposing = 1 + iota
	prevoting
	precommitting
)

func positionOf(v *types.Vote) position {
	if v.Type == cmtproto.PrevoteType {
		return position{v.Height, v.Round, prevoting}
	}
	return position{v.Height, v.Round, precommitting}
}

func (p position) after(o position) bool {
	return cmp.Or(cmp.Compare(p.height, o.height), cmp.Compare(p.round, o.round), cmp.Compare(p.step, o.step)) > 0
}

// record is the last that a consensus key has signed.
type record struct {
	position
	signature []byte // nil if it was made elsewhere
}

// lacks says whether a signature was made elsewhere. The key repeats its signature if it is asked again at one position.
func (r *record) lacks(at position, signature []byte) bool {
	return at.after(r.position) || (at == r.position && signature != nil && r.signature != nil && !bytes.Equal(signature, r.signature))
}

// guard is the consensus key. A subblock leaves the process only in a proposal, so it guards the operator key too.
type guard struct {
	app *app

	recorded atomic.Pointer[record] // can be read while a vote is written
	held     atomic.Bool

	mu     sync.Mutex
	key    *privval.FilePV
	signed bool // since the start
	closed bool
}

func newGuard(a *app, key *privval.FilePV) *guard {
	g := &guard{app: a, key: key}
	g.publish()
	return g
}

func (g *guard) publish() {
	last := &g.key.LastSignState
	g.recorded.Store(&record{position{last.Height, last.Round, last.Step}, last.Signature})
}

// GetPubKey implements types.PrivValidator, as do the next two.
func (g *guard) GetPubKey() (crypto.PubKey, error) { return g.key.GetPubKey() }

func (g *guard) SignVote(chainID string, vote *cmtproto.Vote) error {
	return g.sign(func() error { return g.key.SignVote(chainID, vote) })
}

func (g *guard) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	return g.sign(func() error { return g.key.SignProposal(chainID, proposal) })
}

func (g *guard) sign(f func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held.Load() {
		return errHeld
	}
	defer g.publish()
	g.signed = true
	return f()
}

// sawVote takes a vote that is said to be of this node's key. It returns an error if the vote matters, and is forged.
func (g *guard) sawVote(v *types.Vote) error {
	at := positionOf(v)
	// Votes name their set only by its name, which an earlier set with the same keys may have had.
	if !g.recorded.Load().lacks(at, v.Signature) || v.Timestamp.Before(g.app.cfg.Genesis.Time) {
		return nil
	}
	if err := v.ValidateBasic(); err != nil {
		return err
	}
	if err := v.Verify(g.app.cfg.Genesis.Set, g.key.Key.PubKey); err != nil {
		return err
	}
	g.saw(at, v.Signature)
	return nil
}

// sawBlock looks for this node's key in an agreed block, and in the votes for it.
func (g *guard) sawBlock(b *block, seen *types.Commit) {
	if g.app.own(b.leader) {
		g.saw(position{seen.Height, int32(b.proof.round), proposing}, nil)
	}
	for i, signature := range seen.Signatures {
		if signature.BlockIDFlag != types.BlockIDFlagAbsent && voter(signature.ValidatorAddress) == g.app.self {
			_ = g.sawVote(seen.GetVote(int32(i))) // a forged one says nothing
		}
	}
}

// saw takes a position at which this node's keys have signed, with the signature if it is a vote.
func (g *guard) saw(at position, signature []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	recorded := g.recorded.Load()
	if !recorded.lacks(at, signature) || g.closed || g.app.cfg.unguarded {
		return
	}
	if err := g.skipTo(at); err != nil {
		g.app.log.Error("What was signed elsewhere cannot be recorded: check the disk", "err", err)
	}
	g.hold(fmt.Sprintf("its records, which end at height %d, lack what its keys signed at height %d: it runs on an old copy of its data, or twice", recorded.height, at.height))
}

// skipTo has the keys refuse what may contradict a signature at a position, also after a restart.
func (g *guard) skipTo(at position) (err error) {
	// In protocol version 1, a subblock of a later round would be evidence too.
	if signer := g.app.signer; signer != nil {
		if err := signer.SkipTo(uint64(at.height) + 1); err != nil {
			return err
		}
	}
	defer func() { // CometBFT panics when it cannot write
		if p := recover(); p != nil {
			err = fmt.Errorf("%s: %v", voteStateFile, p)
		}
	}()
	last := &g.key.LastSignState
	last.Height = at.height
	last.Round = at.round
	last.Step = at.step
	last.Signature, last.SignBytes = nil, nil // with none, the key refuses this very step too
	last.Save()
	g.publish()
	return nil
}

// sawTwin notes that another node has greeted this one with the same operator key. Whichever signs already goes on.
func (g *guard) sawTwin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.signed && !g.app.cfg.unguarded {
		g.hold("another node runs with its operator key")
	}
}

// close waits for a write, and prevents more: a peer's goroutine can outlive the node.
func (g *guard) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
}

func (g *guard) hold(why string) {
	if g.held.Swap(true) {
		return
	}
	reason := why + ". " + trouble.SigningAdvice
	g.app.log.Error("This operator signs nothing: " + reason)
	if g.app.cfg.OnHeld != nil {
		g.app.cfg.OnHeld(reason)
	}
}
