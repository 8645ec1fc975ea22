package lane

import (
	"errors"
	"fmt"
	"math/big"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Limits of what an operator takes. The others do not check them. Times are in seconds.
const (
	maxWaiting = 1024
	// MaxWaitingPerSender envelopes of a sender wait to be listed.
	MaxWaitingPerSender = 2 * MaxSlotPerSender
	// MaxAhead is how far ahead an envelope's last slot may be.
	MaxAhead = 600
	// MinBalance is what a sender must own on the first of its envelope's chains, in wei. Nobody pays for rubbish, so new
	// senders must not be free.
	MinBalance = 1e15
	// maxStrikes bounds a sender's pause, which is 2 to the power of its strikes.
	maxStrikes = 12
)

var (
	// ErrOff says that this operator takes no envelopes now.
	ErrOff = errors.New("no encrypted bundles")
	// ErrKnown says that an envelope was taken before.
	ErrKnown = errors.New("the envelope is known")
)

// penalty is that of a sender whose envelopes were work for nothing.
type penalty struct {
	strikes int
	until   sequence.Slot
}

// Key returns the key that senders encrypt to, and the state that it is of. Error: ErrOff.
func (l *Lane) Key() (*Key, *State, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.state.Newest()
	var why string
	switch {
	case l.switchedOff():
		why = "the set's parameter bundles.encrypted is false"
	case !l.enabled():
		why = "this operator runs without --shared-sequencer.bundles.encrypted"
	case l.state == nil && len(l.unwilling()) > 0:
		why = fmt.Sprintf("they start when all operators run with --shared-sequencer.bundles.encrypted, and %v do not yet", l.unwilling())
	case k != nil && k.Until == 0:
		return k, l.state, nil
	case l.state == nil || l.state.Run != nil:
		why = "the key is being made: try again in some seconds"
	default:
		why = "the operators' power is too uneven for a key"
	}
	return nil, nil, fmt.Errorf("%w: %s", ErrOff, why)
}

func unlisted(e *envelope.Envelope) Entry {
	return Entry{ID: e.ID(), Envelope: e, Way: bundlepool.Encrypted{Epoch: e.Epoch}}
}

func invalid(kind error, format string, args ...any) error {
	return &bundlepool.InvalidError{Item: -1, Kind: kind, Detail: fmt.Sprintf(format, args...)}
}

// Add takes an encoded envelope, to be listed in one of this operator's turns. It returns the header also with ErrKnown.
// Other errors: ErrOff, *bundlepool.InvalidError, bundlepool.ErrPoolFull, bundlepool.ErrSenderLimit.
func (l *Lane) Add(data []byte) (*envelope.Header, error) {
	e, err := envelope.Decode(data)
	if err != nil {
		return nil, invalid(bundlepool.ErrEnvelope, "%v", err)
	}
	_, s, err := l.Key()
	if err != nil {
		return nil, err
	}
	entry := unlisted(e)
	l.mu.Lock()
	err = l.hasPlace(&entry)
	l.mu.Unlock()
	if err == nil {
		err = l.examine(s, &entry) // takes long
	}
	if err != nil {
		return &e.Header, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err = l.hasPlace(&entry); err == nil {
		l.wait(entry)
	}
	return &e.Header, err
}

func (l *Lane) hasPlace(e *Entry) error {
	sender, own := e.Envelope.Sender, 0
	for i := range l.waiting {
		if w := &l.waiting[i]; w.ID == e.ID {
			return ErrKnown
		} else if w.Envelope.Sender == sender {
			own++
		}
	}
	if l.state == nil {
		return ErrOff
	}
	switch _, spent := l.state.spent(e.ID); {
	case spent || l.done.Contains(e.ID) || l.state.has(e.ID):
		return ErrKnown
	case l.pause(sender) > 0:
		return fmt.Errorf("%w: encrypted bundles of %s did not run, so it has to wait for %d s", bundlepool.ErrSenderLimit, sender, l.pause(sender))
	case own >= MaxWaitingPerSender:
		return fmt.Errorf("%w: %d encrypted bundles of %s wait", bundlepool.ErrSenderLimit, own, sender)
	case len(l.waiting) >= maxWaiting && l.worst(e.Envelope) == len(l.waiting):
		return fmt.Errorf("%w: %d encrypted bundles wait, and all go before this one: try again later, or with less gas", bundlepool.ErrPoolFull, len(l.waiting))
	}
	return nil
}

func (l *Lane) examine(s *State, entry *Entry) error {
	e := entry.Envelope
	if st, err := l.cfg.Bundles.Status(e.Bundle); err == nil && inBlocks(st.State) {
		return ErrKnown
	}
	if expiry := sequence.Slot(e.Expiry); expiry < s.earliest() {
		return invalid(bundlepool.ErrExpired, "its last slot is %d, expected %d or later: it needs two more after it is listed", expiry, s.earliest())
	} else if expiry > s.Now+MaxAhead {
		return invalid(bundlepool.ErrTooFarAhead, "its last slot is %d, expected at most %d", expiry, s.Now+MaxAhead)
	}
	if s.Resume > s.Now && sequence.Slot(e.Expiry) < s.Resume+2*s.Pace {
		return fmt.Errorf("%w for %d s, because one held its chains and did not run: send it then, or with a later last slot", ErrOff, s.Resume-s.Now)
	}
	var chains []sequence.ChainID
	for _, c := range e.Chains {
		if !slices.Contains(l.cfg.Chains, sequence.ChainID(c)) {
			return invalid(bundlepool.ErrUnknownChain, "%d, expected one of %v", c, l.cfg.Chains)
		}
		chains = append(chains, sequence.ChainID(c))
	}
	if err := l.cfg.Cadences.Check(chains...); err != nil {
		return invalid(bundlepool.ErrUnknownChain, "%v", err)
	}
	if err := l.atRisk(e); err != nil {
		return fmt.Errorf("%w for these chains now: %w", ErrOff, err)
	}
	key, err := s.keyFor(e)
	if err != nil {
		return invalid(bundlepool.ErrEpoch, "%v", err)
	}
	if err := l.reader.check(entry.ID, e, key); err != nil {
		return invalid(bundlepool.ErrEnvelope, "%v", err)
	}
	if l.cfg.Known == nil {
		return nil
	}
	chain := sequence.ChainID(e.Chains[0])
	if has := l.cfg.Known([]bundlepool.Sent{{Chain: chain, Sender: e.Sender}})[0].Balance; has != nil && has.Cmp(big.NewInt(MinBalance)) < 0 {
		return invalid(bundlepool.ErrUnfunded, "%s has signed the envelope and owns %s wei on chain %s, expected at least %d", e.Sender, has, chain, int64(MinBalance))
	}
	return nil
}

// atRisk says why an envelope's bundle could be split. Once it is listed, leaders have to run it.
func (l *Lane) atRisk(e *envelope.Envelope) error {
	if l.cfg.AtRisk == nil || len(e.Chains) < 2 {
		return nil
	}
	for _, c := range e.Chains {
		if err := l.cfg.AtRisk(sequence.ChainID(c)); err != nil {
			return err
		}
	}
	return nil
}

// Waiting returns the envelopes that are the next to be listed, for a peer that connects.
func (l *Lane) Waiting() (out [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == nil {
		return nil
	}
	for _, e := range l.ranked(l.state)[:min(len(l.waiting), MaxSlotEnvelopes)] {
		out = append(out, e.Envelope.Encode())
	}
	return out
}

// weed drops the waiting envelopes that were listed, or cannot be any more.
func (l *Lane) weed() {
	l.waiting = slices.DeleteFunc(l.waiting, func(e Entry) bool {
		if l.state.has(e.ID) {
			return true
		}
		_, err := l.state.keyFor(e.Envelope)
		if err == nil && sequence.Slot(e.Envelope.Expiry) >= l.state.Now+l.pause(e.Envelope.Sender) {
			return false
		}
		l.record(Event{Entry: e, Kind: Expired}, nil)
		return true
	})
}

// pause returns for how many seconds nothing of a sender is taken or listed.
func (l *Lane) pause(sender common.Address) sequence.Slot {
	p, _ := l.penalties.Peek(sender)
	return p.until - min(p.until, l.state.Now)
}

// judge doubles a sender's pause after an envelope that was work for nothing, and halves the next one after a bundle that ran.
func (l *Lane) judge(sender common.Address, ran bool) {
	p, known := l.penalties.Get(sender)
	switch {
	case !ran:
		p.strikes = min(p.strikes+1, maxStrikes)
		p.until = l.state.Now + 1<<p.strikes
	case known:
		p.strikes = max(p.strikes-1, 0)
	default:
		return
	}
	l.penalties.Add(sender, p)
}
