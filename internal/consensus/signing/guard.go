package signing

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	cmtcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/agreed"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/consensus/gossip"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/keyfile"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/operators"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/trouble"
)

// A node records each vote before it sends it. So if the set has a signature of this node's key that is newer than its
// record, the node runs on an old copy of its data, or another process has its keys. It then signs nothing until it is
// restarted. It also moves its records past that signature. So a restart is safe once the other process has ended, and
// is stopped in the same way while that process runs.
//
// Signatures come from agreed blocks and from peers (lastvotes.go), while the node syncs: the guard waits for nothing.

// ErrHeld is why a node does not sign.
var ErrHeld = errors.New("this node signs nothing: its keys are in use elsewhere")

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

// Config of a node's keys. cometbft.Config explains the fields.
type Config struct {
	Dir         string
	Genesis     *operators.Genesis
	OperatorKey keys.Key
	Password    keyfile.Password
	Extended    bool // votes have extensions
	Unguarded   bool
	OnHeld      func(reason string)
	Log         log.Logger
}

// Guard has a node's keys. A subblock leaves the process only in a proposal, and a statement in a precommit. So refusing
// those guards the operator key too.
type Guard struct {
	Node     *p2p.NodeKey
	Self     agreed.Voter
	Operator common.Address // zero for a follower

	cfg       Config
	subblocks *operators.Signer      // nil for a follower
	recorded  atomic.Pointer[record] // can be read while a vote is written
	held      atomic.Bool
	greets    sync.Once
	greeted   atomic.Bool
	missed    atomic.Pointer[cmtproto.Vote] // the newest that a remote signer has not signed

	greetings, statements repeating

	mu        sync.Mutex
	key       *VoteKey
	statement statementRecord
	signed    bool // since the start
	closed    bool
}

// Open reads a node's keys, and creates them if it has none. OpenRecords has to follow.
func Open(cfg Config) (*Guard, error) {
	node, key, err := LoadKeys(cfg.Dir, Protection{cfg.Password, keyfile.Standard})
	if err != nil {
		return nil, err
	}
	g := &Guard{Node: node, Self: agreed.Voter(key.Key.Address), cfg: cfg, key: key}
	if cfg.OperatorKey != nil {
		g.Operator = cfg.OperatorKey.Address()
		g.greetings.Key, g.statements.Key = cfg.OperatorKey, cfg.OperatorKey
		g.greeted.Store(g.Greeting() != nil) // the answers come while it syncs
	}
	g.publish()
	return g, nil
}

// Own says whether an operator is this node's.
func (g *Guard) Own(operator common.Address) bool {
	return g.cfg.OperatorKey != nil && g.Operator == operator
}

// HasVoted says whether the consensus key has ever signed.
func (g *Guard) HasVoted() bool { return g.recorded.Load().height > 0 }

var errNoKey = errors.New("this node has votes and no operator key")

// Subblocks returns the signer of this operator's subblocks, or why this node signs none.
func (g *Guard) Subblocks() (*operators.Signer, error) {
	switch {
	case g.subblocks == nil:
		return nil, errNoKey
	case g.held.Load():
		return nil, ErrHeld
	}
	return g.subblocks, g.ready()
}

// Greeting returns the signature that says whose node this is: none for a follower, or until the signer has answered.
func (g *Guard) Greeting() [][]byte {
	if g.cfg.OperatorKey == nil {
		return nil
	}
	signature, err := g.greetings.Sign(gossip.GreetingMessage(g.cfg.Genesis.ID(), g.Node.ID()))
	if err != nil {
		return nil
	}
	g.greets.Do(func() { time.AfterFunc(answerTime, func() { g.greeted.Store(true) }) })
	return [][]byte{signature}
}

// SignClaim signs a claim of this operator's seat, right after the commit of a height.
func (g *Guard) SignClaim(height uint64) (operators.Claim, error) {
	c := operators.Claim{Height: height}
	consensus := func(digest common.Hash) ([]byte, error) { return g.key.Key.PrivKey.Sign(digest[:]) }
	if remote := g.key.remote; remote != nil {
		c.ChainID = g.cfg.Genesis.Set
		consensus = func(digest common.Hash) ([]byte, error) { return signClaim(remote, height, digest) }
	}
	err := c.Sign(g.cfg.Genesis.ID(), g.cfg.OperatorKey, consensus)
	return c, err
}

func (g *Guard) publish() {
	last := &g.key.LastSignState
	g.recorded.Store(&record{position{last.Height, last.Round, last.Step}, last.Signature})
}

// GetPubKey implements types.PrivValidator, as do the next two.
func (g *Guard) GetPubKey() (cmtcrypto.PubKey, error) { return g.key.GetPubKey() }

func (g *Guard) SignVote(chainID string, vote *cmtproto.Vote) error {
	asked, err := *vote, errNoExtension
	if !g.lacksExtension(vote) {
		err = g.sign(func() error { return g.key.voter().SignVote(chainID, vote) })
	} else if g.cfg.OperatorKey != nil && keys.Secret(g.cfg.OperatorKey) == nil {
		err = fmt.Errorf("%w: %w", err, keys.ErrAway)
	}
	if errors.Is(err, keys.ErrAway) {
		g.missed.Store(&asked)
	}
	return err
}

var errNoExtension = errors.New("the precommit has no extension")

// ExtendVote cannot refuse: an error ends CometBFT. And CometBFT would count a vote of its own that all others reject.
func (g *Guard) lacksExtension(vote *cmtproto.Vote) bool {
	return g.cfg.Extended && vote.Type == cmtproto.PrecommitType && !types.ProtoBlockIDIsNil(&vote.BlockID) && len(vote.Extension) == 0
}

func (g *Guard) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	return g.sign(func() error { return g.key.voter().SignProposal(chainID, proposal) })
}

func (g *Guard) sign(f func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.held.Load() {
		return ErrHeld
	}
	if g.cfg.OperatorKey != nil && !g.greeted.Load() {
		return errNotGreeted
	}
	defer g.publish()
	err := f()
	g.signed = g.signed || !errors.Is(err, keys.ErrAway)
	return err
}

// sawVote takes a vote that is said to be of this node's key. It returns an error if the vote matters, and is forged.
func (g *Guard) sawVote(v *types.Vote) error {
	at := positionOf(v)
	// Votes name their set only by its name, which an earlier set with the same keys may have had.
	if !g.recorded.Load().lacks(at, v.Signature) || v.Timestamp.Before(g.cfg.Genesis.Time) {
		return nil
	}
	if err := v.ValidateBasic(); err != nil {
		return err
	}
	if err := v.Verify(g.cfg.Genesis.Set, g.key.Key.PubKey); err != nil {
		return err
	}
	g.saw(at, v.Signature)
	return nil
}

// sawBlock looks for this node's key in an agreed block, and in the votes for it.
func (g *Guard) sawBlock(b *agreed.Block, seen *types.Commit) {
	if g.Own(b.Leader) {
		g.saw(position{seen.Height, int32(b.Signed.Round), proposing}, nil)
	}
	for i, signature := range seen.Signatures {
		if signature.BlockIDFlag != types.BlockIDFlagAbsent && agreed.Voter(signature.ValidatorAddress) == g.Self {
			_ = g.sawVote(seen.GetVote(int32(i))) // a forged one says nothing
		}
	}
}

// saw takes a position at which this node's keys have signed, with the signature if it is a vote.
func (g *Guard) saw(at position, signature []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	recorded := g.recorded.Load()
	if !recorded.lacks(at, signature) || g.closed || g.cfg.Unguarded {
		return
	}
	if err := g.skipTo(at); err != nil {
		g.cfg.Log.Error("What was signed elsewhere cannot be recorded: check the disk", "err", err)
	}
	g.hold(fmt.Sprintf("its records, which end at height %d, lack what its keys signed at height %d: it runs on an old copy of its data, or twice", recorded.height, at.height))
}

// skipTo has the keys refuse what may contradict a signature at a position, also after a restart.
func (g *Guard) skipTo(at position) error {
	// In protocol version 1, a subblock of a later round would be evidence too.
	if signer := g.subblocks; signer != nil {
		if err := signer.SkipTo(uint64(at.height) + 1); err != nil {
			return err
		}
	}
	defer g.publish()
	return g.key.record(at, nil, nil) // without a signature, the key refuses this very step too
}

// sawTwin notes that another node has greeted this one with the same operator key. Whichever signs already goes on.
func (g *Guard) sawTwin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.signed && !g.cfg.Unguarded {
		g.hold("another node runs with its operator key")
	}
}

// Close waits for a write, and prevents more: a peer's goroutine can outlive the node.
func (g *Guard) Close() error {
	if g.key.remote != nil {
		g.key.remote.Close()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.closed = true
	if g.subblocks == nil {
		return nil
	}
	return g.subblocks.Close()
}

func (g *Guard) hold(why string) {
	if g.held.Swap(true) {
		return
	}
	reason := why + ". " + trouble.SigningAdvice
	g.cfg.Log.Error("This operator signs nothing: " + reason)
	if g.cfg.OnHeld != nil {
		g.cfg.OnHeld(reason)
	}
}
