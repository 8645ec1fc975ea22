package operators

import (
	"crypto/ecdsa"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/rlp"
	"github.com/gofrs/flock"

	"github.com/op-shared-sequencer/op-shared-sequencer/internal/signers/keys"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/durable"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/protocol"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

var (
	// ErrStale: a newer height, or this or a later round, was signed already.
	ErrStale = errors.New("a newer height was signed already")
	// ErrForgotten: a subblock was signed for this height and view, and is no longer kept.
	// The leader has to pass.
	ErrForgotten = errors.New("another subblock was signed for this height and view, and it is no longer kept")
	// ErrSignState wraps what is wrong with the file that says what was signed.
	ErrSignState = errors.New("sign state")
)

const (
	signerMagic = "op-shared-sequencer/signer/1\n"
	// maxSignerBytes is the largest sign state that is read.
	maxSignerBytes = 512 << 20
	// keptViews is how many signed subblocks of a height are kept whole.
	keptViews = 8
	// maxViews is how many views of a height are signed for.
	maxViews = 4096
)

// Signer signs an operator's subblocks, at most one for a height and view, also over
// crashes: what it signed is on the disk before it is returned, and before a remote signer sees it. Safe for concurrent use.
type Signer struct {
	fs    files
	path  string
	key   keys.Key
	setID common.Hash
	lock  *flock.Flock
	fresh bool

	mu     sync.Mutex
	state  signState
	kept   map[common.Hash]*SignedSubblock // by view
	broken error                           // set once the file's content is not known
}

// signState is the RLP content of the file.
type signState struct {
	SetID   common.Hash
	Address common.Address
	Height  uint64       // the newest that was signed; nothing below is signed
	Views   []signedView // of that height, oldest first
	// Rounds takes the place of Views from protocol version 2 on: no round of that height below it is signed.
	Rounds uint64 `rlp:"optional"`
}

type signedView struct {
	View   common.Hash
	Signed []byte // SignedSubblock.Encode; empty if it is no longer kept
}

func (v signedView) oversized() bool { return len(v.Signed) > DefaultLimits.Bytes }

// OpenSigner opens the sign state at path, and creates it if there is none; see Fresh. A
// damaged one is an error (ErrSignState), and so is another process that has it open.
// The caller closes the signer.
func OpenSigner(path string, key *ecdsa.PrivateKey, setID common.Hash) (*Signer, error) {
	return OpenSignerWith(path, keys.Local(key), setID)
}

// OpenSignerWith is OpenSigner for a key that may be remote.
func OpenSignerWith(path string, key keys.Key, setID common.Hash) (*Signer, error) {
	lock := flock.New(SignStateLock(path))
	if ok, err := lock.TryLock(); err != nil {
		return nil, fmt.Errorf("%w: lock %s: %w", ErrSignState, lock.Path(), err)
	} else if !ok {
		return nil, fmt.Errorf("%w: %s is open in another process: two that sign with one key would equivocate. Stop the other one", ErrSignState, path)
	}
	s, err := openSigner(osFiles{}, path, key, setID)
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s.lock = lock
	return s, nil
}

// SignStateLock is the file that is locked while a signer has the sign state at path open. It
// stays there.
func SignStateLock(path string) string { return path + ".lock" }

// SignStateLost says whether a signer had the sign state at path open, and it is not there any more.
func SignStateLost(path string) bool {
	_, state := os.Stat(path)
	_, lock := os.Stat(SignStateLock(path))
	return errors.Is(state, os.ErrNotExist) && lock == nil
}

func openSigner(fs files, path string, key keys.Key, setID common.Hash) (*Signer, error) {
	s := &Signer{
		fs: fs, path: path, key: key, setID: setID, kept: map[common.Hash]*SignedSubblock{},
		state: signState{SetID: setID, Address: key.Address()},
	}
	data, err := readFile(fs, path, maxSignerBytes)
	if errors.Is(err, os.ErrNotExist) {
		s.fresh = true
		if err := s.save(&s.state); err != nil {
			return nil, err
		}
		return s, nil
	} else if err != nil {
		return nil, fmt.Errorf("%w: read %s: %w", ErrSignState, path, err)
	}
	state, kept, err := decodeSignState(data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s is damaged: %w. What this operator signed is not known, and signing again could be equivocation. "+
			"Restore the file from this disk, not from an old copy. If it is lost, move it away, and %s too", ErrSignState, path, err, SignStateLock(path))
	}
	if state.SetID != setID || state.Address != s.state.Address {
		return nil, fmt.Errorf("%w: %s is of operator %s in set %s, this is operator %s in set %s: give each its own file",
			ErrSignState, path, state.Address, state.SetID, s.state.Address, setID)
	}
	// The previous process may have ended between the rename and its sync. What was read is
	// handed out again, so a power cut must not bring back the content before it.
	if err := fs.SyncDir(filepath.Dir(path)); err != nil {
		return nil, fmt.Errorf("%w: sync the directory of %s: %w", ErrSignState, path, err)
	}
	// Earlier releases signed before they checked the size. They never sent what was too large, so nobody else has that
	// signature, and another subblock can take its place.
	for _, v := range state.Views {
		if v.oversized() {
			delete(kept, v.View)
		}
	}
	state.Views = slices.DeleteFunc(state.Views, signedView.oversized)
	s.state, s.kept = *state, kept
	return s, nil
}

// decodeSignState reads the content of the file, and the subblocks that are kept.
func decodeSignState(data []byte) (*signState, map[common.Hash]*SignedSubblock, error) {
	body, err := unseal(signerMagic, data)
	if err != nil {
		return nil, nil, err
	}
	st := new(signState)
	if err := rlp.DecodeBytes(body, st); err != nil {
		return nil, nil, err
	}
	if len(st.Views) > maxViews {
		return nil, nil, fmt.Errorf("%d views, at most %d can be", len(st.Views), maxViews)
	}
	kept := make(map[common.Hash]*SignedSubblock, keptViews)
	seen := make(map[common.Hash]bool, len(st.Views))
	for _, v := range st.Views {
		if seen[v.View] {
			return nil, nil, fmt.Errorf("view %s is there twice", v.View)
		}
		seen[v.View] = true
		if len(v.Signed) == 0 {
			continue
		}
		// Written by this operator: only the size of the file limits it.
		signed, err := DecodeSignedSubblock(v.Signed, Limits{Bytes: len(v.Signed), Items: len(v.Signed)})
		if err != nil {
			return nil, nil, err
		}
		leader := st.Address
		if signed.Signature != unsigned {
			leader, err = signed.Leader(st.SetID)
		}
		if err != nil {
			return nil, nil, err
		}
		if leader != st.Address || signed.Height != st.Height || View(signed.Subblock) != v.View {
			return nil, nil, fmt.Errorf("a subblock of %s at height %d in the state of %s at height %d", leader, signed.Height, st.Address, st.Height)
		}
		kept[v.View] = signed
	}
	return st, kept, nil
}

// Fresh says that there was no sign state when the signer was opened. That is right at an
// operator's first start. When its agreement data say that it is not the first one, the
// file was lost: use SkipTo to a height above all that can have been signed.
func (s *Signer) Fresh() bool { return s.fresh }

// Address that the signatures are of.
func (s *Signer) Address() common.Address { return s.key.Address() }

// Height is the newest that was signed, and nothing below is signed. 0 if there is none.
func (s *Signer) Height() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state.Height
}

// Sign signs a subblock of protocol version 1 for a height. If one was signed for this height and the
// subblock's view before, that one is returned, also if it is another: it must not be
// changed by the caller. Errors: ErrStale, ErrForgotten, ErrMalformed above DefaultLimits, or that the
// state cannot be written. After an error nothing has been signed as far as anybody else can know.
func (s *Signer) Sign(height uint64, sub *sequence.Subblock) (*SignedSubblock, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fail := func(err error) error {
		return fmt.Errorf("sign subblock %d of slot %d at height %d: %w", sub.Index, sub.Slot, height, err)
	}
	if err := s.maySign(height, sub, false); err != nil {
		return nil, fail(err)
	}
	view := View(sub)
	next := signState{SetID: s.state.SetID, Address: s.state.Address, Height: height}
	kept := map[common.Hash]*SignedSubblock{}
	if height == s.state.Height {
		if signed, ok := s.kept[view]; ok {
			return s.complete(signed, fail)
		}
		var err error
		if next.Views, err = s.viewsBefore(view); err != nil {
			return nil, fail(err)
		}
		for _, v := range next.Views {
			if len(v.Signed) > 0 {
				kept[v.View] = s.kept[v.View]
			}
		}
	}
	signed, err := draft(height, 0, sub)
	if err == nil && keys.Secret(s.key) != nil { // earlier releases can then read the state
		err = signed.sign(s.setID, s.key)
	}
	if err != nil {
		return nil, fail(err)
	}
	next.Views = append(next.Views, signedView{view, signed.Encode()})
	kept[view] = signed
	if err := s.save(&next); err != nil {
		return nil, fail(err)
	}
	s.state, s.kept = next, kept
	return s.complete(signed, fail)
}

// SignRound signs a subblock of protocol version 2 or later, for a height and round above all that were signed before.
// Errors: as Sign, without ErrForgotten.
func (s *Signer) SignRound(height uint64, round uint32, sub *sequence.Subblock) (*SignedSubblock, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fail := func(err error) error {
		return fmt.Errorf("sign subblock %d of slot %d at height %d in round %d: %w", sub.Index, sub.Slot, height, round, err)
	}
	if err := s.maySign(height, sub, true); err != nil {
		return nil, fail(err)
	}
	if height == s.state.Height && uint64(round) < s.state.Rounds {
		return nil, fail(fmt.Errorf("%w: round %d", ErrStale, s.state.Rounds-1))
	}
	signed, err := draft(height, uint64(round), sub)
	if err != nil {
		return nil, fail(err)
	}
	next := signState{SetID: s.state.SetID, Address: s.state.Address, Height: height, Rounds: uint64(round) + 1}
	if err := s.save(&next); err != nil {
		return nil, fail(err)
	}
	s.state = next
	clear(s.kept)
	return s.complete(signed, fail)
}

func (s *Signer) maySign(height uint64, sub *sequence.Subblock, byRound bool) error {
	switch {
	case s.broken != nil:
		return s.broken
	case height == 0:
		return errors.New("heights begin at 1")
	case height < s.state.Height:
		return fmt.Errorf("%w: height %d", ErrStale, s.state.Height)
	case byRound != (sub.Protocol() >= protocol.V2):
		return fmt.Errorf("it has protocol version %d, which is not that of the height", sub.Protocol())
	}
	return sub.Check()
}

// unsigned has the form of a signature, and holds its place.
var unsigned = Signature{31: 1, 63: 1, 64: 27}

// draft returns the encoding read back, so the caller may go on to change its subblock.
func draft(height, round uint64, sub *sequence.Subblock) (*SignedSubblock, error) {
	return DecodeSignedSubblock((&SignedSubblock{Height: height, Subblock: sub, Round: round, Signature: unsigned}).Encode(), DefaultLimits)
}

// complete signs a draft that is recorded. A remote signer whose answer is lost may have signed all the same.
func (s *Signer) complete(signed *SignedSubblock, fail func(error) error) (*SignedSubblock, error) {
	if signed.Signature == unsigned {
		if err := signed.sign(s.setID, s.key); err != nil {
			return nil, fail(err)
		}
	}
	return signed, nil
}

// viewsBefore is what the state keeps of this height's views when another one is signed for.
func (s *Signer) viewsBefore(view common.Hash) ([]signedView, error) {
	if slices.ContainsFunc(s.state.Views, func(v signedView) bool { return v.View == view }) {
		return nil, ErrForgotten
	}
	if len(s.state.Views) >= maxViews {
		return nil, fmt.Errorf("%w: %d views were signed for at this height", ErrForgotten, maxViews)
	}
	views := slices.Clone(s.state.Views)
	for i := range views[:max(0, len(views)-keptViews+1)] {
		views[i].Signed = nil
	}
	return views, nil
}

// SkipTo makes the signer refuse all heights below this one, durably.
func (s *Signer) SkipTo(height uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != nil {
		return s.broken
	}
	if height <= s.state.Height {
		return nil
	}
	next := signState{SetID: s.state.SetID, Address: s.state.Address, Height: height}
	if err := s.save(&next); err != nil {
		return err
	}
	s.state, s.kept = next, map[common.Hash]*SignedSubblock{}
	return nil
}

func (s *Signer) save(state *signState) error {
	err := durable.Replace(s.fs, s.path, seal(signerMagic, mustEncode(state)))
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w: write %s: %w", ErrSignState, s.path, err)
	if errors.Is(err, durable.ErrUncertain) {
		s.broken = fmt.Errorf("%w. Nothing is signed until a restart", err)
	}
	return err
}

// Close lets another signer open the state. Nothing is signed afterwards.
func (s *Signer) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken == nil {
		s.broken = fmt.Errorf("%w: %s is closed", ErrSignState, s.path)
	}
	if s.lock == nil {
		return nil
	}
	return s.lock.Close()
}
