package lane

import (
	"crypto/ecdsa"
	"maps"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/log"
	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/internal/timing/cadence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold"
)

// Config has what a lane works with. Only Log is needed to follow what others agree on.
type Config struct {
	Set common.Hash // the ID of the set; zero for an operator that is alone
	// Key is the operator key. nil: this node has no parts of keys.
	Key *ecdsa.PrivateKey
	// Operator takes the place of Key. A remote one needs EncryptionKey.
	Operator keys.Key
	// EncryptionKey is what new parts are encrypted to. nil: to Key.
	EncryptionKey *ecdsa.PrivateKey
	// Enabled says that this operator wants the lane to start, and takes envelopes. Once the lane has started, every operator
	// keeps its rules and gives shares. From protocol version 2 on, the agreed parameter takes its place.
	Enabled bool
	Chains  []sequence.ChainID
	// Cadences say which chains have common slots. nil: all do.
	Cadences cadence.Chains
	// Bundles has the bundles that were executed.
	Bundles interface {
		Status(common.Hash) (bundlepool.Status, error)
	}
	// Known asks the chains about senders, as for the bundle pool. Optional.
	Known func([]bundlepool.Sent) []bundlepool.Known
	// AtRisk says why a chain's next block may be lost, nil if it is not in danger. Then this operator neither takes nor
	// lists envelopes that join it with other chains. Optional.
	AtRisk func(sequence.ChainID) error
	// Watcher receives the bundles whose status has changed. Optional.
	Watcher bundlepool.Watcher
	// Count receives what happens to envelopes in agreed subblocks. It must not block. Optional.
	Count func(EventKind)
	// Ended receives a note of each envelope that ends, for Recall. It must not take long. Optional.
	Ended func(Note)
	Log   log.Logger
}

// Lane is one operator's. It is safe for concurrent use.
type Lane struct {
	cfg      Config
	operator *keygen.Operator // nil without a key
	reader   *Reader
	messages memo[[]byte]
	shares   memo[[]threshold.Share]

	mu      sync.Mutex
	state   *State
	last    common.Hash // the subblock that state is after
	stored  *State      // before the slot of that subblock
	members []keygen.Member
	params  protocol.Params // zero at protocol version 1
	turn    turn

	votes     map[common.Address]*heard // the newest of each other operator
	told      map[common.Address]*heard // the same of Sharings
	news      chan struct{}             // closed when one comes
	forgers   map[common.Address]bool
	commits   int // since the start
	unanimous int // for how many heights all operators have wanted the lane

	waiting   []Entry       // to be listed, by arrival
	waste     time.Duration // see Wasted
	penalties *lru.Cache[common.Address, penalty]
	done      *lru.Cache[common.Hash, struct{}] // envelopes that have ended
	endings   *lru.Cache[common.Hash, ending]   // by bundle
}

// remembered is of how many envelopes and senders an operator knows what became of them.
const remembered = 1 << 16

// startPause is for how many heights an operator does not try again to start the lane.
const startPause = 20

// New makes a lane that has not started.
func New(cfg Config) *Lane {
	cfg.Operator = keys.Either(cfg.Operator, cfg.Key)
	l := &Lane{
		cfg: cfg, reader: NewReader(), messages: newMemo[[]byte](2), shares: newMemo[[]threshold.Share](2 * MaxQueue),
		votes: map[common.Address]*heard{}, forgers: map[common.Address]bool{}, penalties: newCache[common.Address, penalty](remembered),
		told: map[common.Address]*heard{}, news: make(chan struct{}),
		done: newCache[common.Hash, struct{}](remembered), endings: newCache[common.Hash, ending](remembered),
	}
	if cfg.Operator != nil {
		l.operator = keygen.NewOperatorWith(cfg.Operator).WithEncryptionKey(cfg.EncryptionKey)
	}
	return l
}

// Restore goes on from the ledger's newest slot: its state, and the hash of its last subblock.
func (l *Lane) Restore(stored []byte, last common.Hash) error {
	s, err := DecodeState(stored)
	if err != nil {
		return err
	}
	if s != nil && s.Set != l.cfg.Set { // the operator has changed its rotation
		s = nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.state, l.stored, l.last = s, s, last
	return nil
}

// SetOperators names the operators from the next subblock on. It is called at the start, and at the end of slots.
func (l *Lane) SetOperators(members []keygen.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.members = members
}

// SetParams applies agreed parameters from the next subblock on.
func (l *Lane) SetParams(p protocol.Params) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.params = p
}

// enabled says whether envelopes are to be taken. The caller holds mu.
func (l *Lane) enabled() bool {
	if l.params.Agreed() {
		return l.params.Encrypted
	}
	return l.cfg.Enabled
}

// State returns what is agreed, nil if the lane has not started.
func (l *Lane) State() *State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// Failures says why decrypted bundles did not run, by envelope.
type Failures map[common.Hash]*bundlepool.Failure

// Commit takes an agreed subblock. why is nil if this operator has not run it.
func (l *Lane) Commit(sub *sequence.Subblock, hash common.Hash, why Failures) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	st, err := l.state.Next(l.reader, l.cfg.Set, l.members, sub)
	if err != nil {
		return err
	}
	if l.state == nil && st.State != nil {
		l.cfg.Log.Info("The set takes encrypted bundles from now on: versions without them cannot follow", "slot", sub.Slot)
	}
	if l.turn.starts { // unless it was agreed on, an operator tells each of the others something else
		l.unanimous = -startPause
	}
	if st.State != nil && l.state != nil && st.Resume > l.state.Resume {
		l.cfg.Log.Warn("An encrypted bundle held its chains and did not run: none is listed for a while", "seconds", st.Pause)
	}
	l.commits++
	maps.DeleteFunc(l.told, func(_ common.Address, h *heard) bool { return h.height+sharingHeights < st.Height })
	l.forgive(st)
	l.state, l.last, l.turn = st.State, hash, turn{}
	if l.state == nil {
		l.unanimous++
		if len(l.unwilling()) > 0 {
			l.unanimous = min(l.unanimous, 0)
		}
		return nil
	}
	if k := st.Made; k != nil {
		l.cfg.Log.Info("Key for encrypted bundles is made", "epoch", k.Epoch, "parts", len(k.Owners), "threshold", k.Threshold, "holders", len(k.Holders), "operators", len(k.Members))
	} else if st.NoKey != nil {
		l.cfg.Log.Warn("No key for encrypted bundles is made", "err", st.NoKey)
	}
	for _, e := range st.Events {
		l.record(e, why[e.ID])
	}
	l.weed()
	return nil
}

// Stored notes that the slot of the newest subblock is in the ledger.
func (l *Lane) Stored() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stored = l.state
}

// Lost goes back to the ledger's newest slot, because the one after it could not be written. last is the subblock that
// the lost slot follows.
func (l *Lane) Lost(last common.Hash) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stored != nil {
		for _, e := range l.state.Queue {
			if !l.stored.has(e.ID) {
				l.waiting = append(l.waiting, unlisted(e.Envelope))
			}
		}
	}
	l.state, l.last = l.stored, last
}
