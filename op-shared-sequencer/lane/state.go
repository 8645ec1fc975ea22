package lane

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Limits that are part of the rules: operators with other ones disagree. Times are in seconds.
const (
	// What the subblocks of a slot may list together.
	MaxSlotEnvelopes = 128
	MaxSlotBytes     = 512 << 10
	MaxSlotGas       = 30_000_000
	MaxSlotPerSender = 4 // with envelope.MaxGas together
	// MaxQueue envelopes have a place at a time. Their conditions fit into one subblock.
	MaxQueue = 3 * MaxSlotEnvelopes
	// MaxWait is how long an envelope keeps its place, before protocol version 3.
	MaxWait = 30
	// Grace is how long envelopes for a key are still listed after the next key is made.
	Grace = 60
)

// State is the lane after a subblock. It is never changed; Next makes the next one. nil: the lane has not started.
type State struct {
	Set     common.Hash
	Height  uint64        // subblocks since the lane started
	Now     sequence.Slot // the highest slot so far: chains that catch up, or go back, do not turn it back
	Pace    sequence.Slot // by how much it has risen the last time
	Members []keygen.Member
	Keys    []Key       // oldest first
	Run     *keygen.Run `rlp:"nil"`
	Asked   []uint8     // how often each member has asked for a key to be shared anew
	Queue   []Entry     // in the order of their places
	// WastedGas and CoveredGas are what envelopes that did not run have declared lately: beyond their senders' credit, and
	// within it. Protocol version 1 has neither, and no accounts.
	WastedGas  uint64    `rlp:"optional"`
	CoveredGas uint64    `rlp:"optional"`
	Accounts   []Account `rlp:"optional"` // ascending by address
	// From protocol version 3 on: see hold.go.
	Pause  sequence.Slot `rlp:"optional"` // the length of the last one
	Resume sequence.Slot `rlp:"optional"` // when it ends
	Debt   uint64        `rlp:"optional"` // subblocks that are owed to plain transactions
	Spent  []Spent       `rlp:"optional"` // ascending by tag
	// Debts take the place of Debt from protocol version 4 on. They are ascending by chain.
	Debts []Debt `rlp:"optional"`

	listed []listing // in the open slot
}

// Entry is an envelope with a place.
type Entry struct {
	ID       common.Hash
	Envelope *envelope.Envelope
	Key      common.Hash   // the run that has made the parts for its shares
	Height   uint64        // that has listed it
	Until    sequence.Slot // when it loses its place
	Way      bundlepool.Encrypted
	Message  []byte // empty until it is opened
	Turns    uint64 `rlp:"optional"` // subblocks with all its chains that have left it waiting, from protocol version 3 on

	// settled: it has a final verdict in the open slot. It stays until that is sealed, and keeps its place if not.
	settled bool
	verdict sequence.Verdict // that has settled it
}

// storedEntry is an entry as the ledger has it. Entry.Way is a part of a bundle's status, and may get new fields.
type storedEntry struct {
	ID       common.Hash
	Envelope *envelope.Envelope
	Key      common.Hash
	Height   uint64
	Until    sequence.Slot
	Way      storedWay
	Message  []byte
	Turns    uint64 `rlp:"optional"`
}

type storedWay struct {
	Epoch                  uint64
	Listed, Shared, Opened sequence.Position
	Overtaken              bool
}

// EncodeRLP implements rlp.Encoder.
func (e Entry) EncodeRLP(w io.Writer) error {
	way := storedWay{e.Way.Epoch, e.Way.Listed, e.Way.Shared, e.Way.Opened, e.Way.Overtaken}
	return rlp.Encode(w, &storedEntry{e.ID, e.Envelope, e.Key, e.Height, e.Until, way, e.Message, e.Turns})
}

// DecodeRLP implements rlp.Decoder.
func (e *Entry) DecodeRLP(s *rlp.Stream) error {
	var in storedEntry
	if err := s.Decode(&in); err != nil {
		return err
	}
	way := bundlepool.Encrypted{Epoch: in.Way.Epoch, Listed: in.Way.Listed, Shared: in.Way.Shared, Opened: in.Way.Opened, Overtaken: in.Way.Overtaken}
	*e = Entry{ID: in.ID, Envelope: in.Envelope, Key: in.Key, Height: in.Height, Until: in.Until, Way: way, Message: in.Message, Turns: in.Turns}
	return nil
}

func (e *Entry) open() bool { return len(e.Message) > 0 }

// on says whether the entry's bundle is on a chain.
func (e *Entry) on(chain sequence.ChainID) bool {
	return slices.Contains(e.Envelope.Chains, uint64(chain))
}

// meets says whether the entry shares a chain with an envelope.
func (e *Entry) meets(other *envelope.Envelope) bool {
	return slices.ContainsFunc(other.Chains, func(c uint64) bool { return e.on(sequence.ChainID(c)) })
}

// touchedBy says whether one of the steps is on a chain of the entry.
func (e *Entry) touchedBy(steps []sequence.Step) bool {
	return slices.ContainsFunc(steps, func(st sequence.Step) bool { return e.on(st.Chain) })
}

func (s *State) has(id common.Hash) bool {
	return slices.ContainsFunc(s.Queue, func(e Entry) bool { return e.ID == id })
}

// earliest is the slot that an envelope has to reach to be listed now. One that expired before would be read, and not run.
func (s *State) earliest() sequence.Slot { return s.Now + 2*s.Pace }

const stateVersion = 1

// Encode returns a state at the end of a slot as the ledger has it: a version byte and RLP. Nothing for nil.
func (s *State) Encode() []byte {
	if s == nil {
		return nil
	}
	return append([]byte{stateVersion}, encode(s)...)
}

// DecodeState reads what Encode wrote.
func DecodeState(data []byte) (*State, error) {
	if len(data) == 0 {
		return nil, nil
	}
	if data[0] != stateVersion {
		return nil, fmt.Errorf("the state of encrypted bundles has version %d, this program reads %d: run the release that wrote it", data[0], stateVersion)
	}
	s := new(State)
	err := rlp.DecodeBytes(data[1:], s)
	if err == nil {
		err = s.check()
	}
	if err != nil {
		return nil, fmt.Errorf("the state of encrypted bundles: %w", err)
	}
	if s.Pause+s.Resume > 0 || s.Debt > 0 || s.Spent != nil { // for these an empty list was written, which must be omitted without them
		s.setAccounts(s.Accounts)
	}
	if s.Debts != nil && len(s.Spent) == 0 { // likewise
		s.Spent = nil
	}
	return s, nil
}

// check says whether the parts of a state fit together. An audit reads states that others wrote.
func (s *State) check() error {
	for i := range s.Keys {
		if err := s.Keys[i].Check(); err != nil {
			return err
		}
	}
	for i := range s.Queue {
		if e := &s.Queue[i]; s.keyOf(e) == nil || e.ID != e.Envelope.ID() {
			return fmt.Errorf("envelope %s has no key, or another ID", e.ID)
		}
	}
	for i, a := range s.Accounts {
		beyondLimits := i >= MaxAccounts || a.Credit == 0 || a.Credit > MaxCredit
		outOfOrder := i > 0 && s.Accounts[i-1].Address.Cmp(a.Address) >= 0
		if beyondLimits || outOfOrder {
			return fmt.Errorf("account %s is out of order, or beyond the limits of credit", a.Address)
		}
	}
	for i := 1; i < len(s.Spent); i++ {
		if s.Spent[i-1].Tag >= s.Spent[i].Tag {
			return errors.New("the envelopes that were listed are out of order")
		}
	}
	for i, d := range s.Debts {
		if d.Subblocks == 0 || i > 0 && s.Debts[i-1].Chain >= d.Chain {
			return fmt.Errorf("the debt of chain %s is empty, or out of order", d.Chain)
		}
	}
	if len(s.Asked) != len(s.Members) {
		return errors.New("its operators do not fit together")
	}
	if s.Run == nil {
		return nil
	}
	return s.Run.Check()
}

func encode(v any) []byte {
	enc, err := rlp.EncodeToBytes(v)
	if err != nil { // every field has an RLP form
		panic(err)
	}
	return enc
}
