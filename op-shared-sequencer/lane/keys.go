package lane

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/crypto"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/lane/keygen"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/threshold/p256"
)

// Key is a key of the set.
type Key struct {
	keygen.Key
	Height uint64        // that has made it
	Epoch  uint64        // from 1. A key that is shared anew keeps its epoch
	Until  sequence.Slot // the end of its grace; 0 for the newest key
}

// Public returns what senders encrypt to.
func (k *Key) Public() []byte { return k.Commitments[:p256.PointSize] }

// A member can ask for its parts restHeights after a key is made, and twice as late each time that it has asked, up to maxAsked
// times. That bounds the work that it can cause.
const (
	restHeights = 10
	maxAsked    = 12
)

// Newest returns the key that senders are given, nil if there is none yet.
func (s *State) Newest() *Key {
	if s == nil || len(s.Keys) == 0 {
		return nil
	}
	return &s.Keys[len(s.Keys)-1]
}

// keyFor returns the key under which an envelope is listed now.
func (s *State) keyFor(e *envelope.Envelope) (*Key, error) {
	for i := len(s.Keys) - 1; i >= 0; i-- {
		k := &s.Keys[i]
		inUse := k.Until == 0 || k.Until >= s.Now
		if e.Set == s.Set && k.Epoch == e.Epoch && inUse {
			return k, nil
		}
	}
	return nil, fmt.Errorf("it is for epoch %d of set %s, which is not in use here: ask for the key again", e.Epoch, e.Set)
}

func (s *State) keyOf(e *Entry) *Key {
	if i := slices.IndexFunc(s.Keys, func(k Key) bool { return k.ID == e.Key }); i >= 0 {
		return &s.Keys[i]
	}
	return nil
}

// readMessage reads a message that a subblock has after some others.
func (s *State) readMessage(data []byte, before []keygen.Message) (m keygen.Message, err error) {
	switch k := s.Newest(); {
	case s.Run != nil:
		m, err = s.Run.Read(s.Run.ID, s.Run.Expects, data)
	case k != nil && slices.Equal(k.Members, s.Members):
		m, err = k.Read(k.ID, func(member int, p keygen.Phase) bool {
			return k.Expects(member, p) && s.Height >= k.Height+restHeights<<s.Asked[member]
		}, data)
	default:
		return m, errors.New("no message about a key is expected now")
	}
	if err == nil && slices.ContainsFunc(before, func(b keygen.Message) bool { return b.From == m.From }) {
		err = errors.New("two messages of one operator about a key")
	}
	return m, err
}

// makeKeys takes the making of keys a height further.
//
// Other operators, or other powers, get a new key. To share the old one anew would leave it with those who had it: their
// old parts still fit together. It is only shared anew among the same members, for one who lacks its parts.
func (st *Step) makeKeys(messages [][]byte, members []keygen.Member) error {
	var said []keygen.Message
	for _, data := range messages {
		m, err := st.readMessage(data, said)
		if err != nil {
			return err
		}
		said = append(said, m)
	}
	switch run := st.Run; {
	case len(members) > 0 && !slices.Equal(members, st.Members):
		st.Members, st.Asked, st.Run = members, make([]uint8, len(members)), nil
		var c keygen.Committee
		c, st.NoKey = keygen.Apportion(members)
		if st.NoKey == nil {
			st.beginRun(c, nil)
		} else {
			st.retire(st.Now + Grace)
		}
	case run != nil:
		var key *keygen.Key
		st.Run, key = run.After(said)
		if key != nil {
			st.install(key)
		} else if st.Run == nil {
			st.NoKey = fmt.Errorf("too few operators took part in the phase %q: it is tried again", run.Phase)
			st.beginRun(run.Committee, nil)
		}
	case len(said) > 0:
		st.Asked = slices.Clone(st.Asked)
		for _, m := range said {
			st.Asked[m.From] = min(st.Asked[m.From]+1, maxAsked)
		}
		st.beginRun(st.Newest().Committee, new(st.Newest().Key))
	}
	newest := st.Newest()
	st.Keys = slices.DeleteFunc(slices.Clone(st.Keys), func(k Key) bool {
		return k.ID != newest.ID && k.Until < st.Now && !slices.ContainsFunc(st.Queue, func(e Entry) bool { return e.Key == k.ID })
	})
	return nil
}

func (st *Step) beginRun(c keygen.Committee, before *keygen.Key) {
	st.Run = &keygen.Run{Committee: c, Before: before, ID: crypto.Keccak256Hash(encode([]any{st.Set, st.Height, st.sub.Parent, c}))}
}

func (st *Step) install(made *keygen.Key) {
	key := Key{Key: *made, Height: st.Height, Epoch: 1}
	if old := st.Newest(); old != nil && bytes.Equal(old.Public(), key.Public()) {
		key.Epoch = old.Epoch
		st.retire(st.Now)
	} else if old != nil {
		key.Epoch = old.Epoch + 1
		st.retire(st.Now + Grace)
	}
	st.Keys, st.Made = append(st.Keys, key), &key
}

func (st *Step) retire(at sequence.Slot) {
	if k := st.Newest(); k != nil && k.Until == 0 {
		k.Until = at
	}
}
