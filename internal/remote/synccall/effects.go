package synccall

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/engine"
)

// ErrEffectsUnknown is an Answer.Refused: the call breaks a rule of transactions, and an engine does not say what it changes.
var ErrEffectsUnknown = errors.New("the call goes beyond the limits of a transaction, and this node's op-geth cannot tell whether it only reads: " +
	"make fewer calls between chains, or have the operator upgrade op-geth")

// checkHarmless ends the search of a call that has broken a rule of transactions. That is fine for a page of reads, or a quote.
// A call that changes something is a program's rehearsal, and its transaction would run alone. So it fails with that rule.
func (d *Discovery) checkHarmless(ctx context.Context) error {
	changes, err := d.changesState(ctx)
	if err != nil || !changes {
		return err
	}
	d.waived.limit = true
	return d.waived
}

// changesState says whether the transaction has a lasting effect on any chain. The kinds of its hops do not tell, because
// contracts also read by CALL.
func (d *Discovery) changesState(ctx context.Context) (bool, error) {
	if changes, err := d.hasEffects(d.Runs[0]); err != nil || changes {
		return changes, err
	}
	// The other chains run only the hops that the transaction has not undone.
	lasting := *d
	lasting.Plan.Tape = d.Plan.hopsBefore(cursorAfter(d.Runs[0].Effects))
	lasting.Runs = make([]*engine.Probed, len(d.Runs))
	lasting.Work = 0 // the search may have used up its own limit
	defer func() { d.Work += lasting.Work }()
	for _, h := range lasting.Plan.Tape {
		if h.Kind != Call || h.To == 0 {
			continue
		}
		if err := lasting.Complete(ctx, h.To); err != nil {
			return false, err
		}
		if changes, err := d.hasEffects(lasting.Runs[h.To]); err != nil || changes {
			return changes, err
		}
	}
	return false, nil
}

// hasEffects leaves out the router, which keeps the tape and creates proxies, and the carriers' sender, which gets the router's
// stray ether. Ether that passes through them also changes another account.
func (d *Discovery) hasEffects(run *engine.Probed) (bool, error) {
	if run.Effects == nil {
		return false, ErrEffectsUnknown
	}
	for account := range run.Effects {
		if account != Second.Address() && account != d.From {
			return true, nil
		}
	}
	return false, nil
}

// firstTapeSlot is FIRST in FlatTape.sol, which defines the layout that is read below. The router cannot be upgraded.
const firstTapeSlot = 2

// cursorAfter returns the slot up to which a bracket's transaction has consumed the tape. A revert takes the cursor back.
func cursorAfter(effects engine.Effects) int {
	head, moved := effects[Second.Address()][common.Hash{}]
	if !moved {
		return firstTapeSlot
	}
	return int(binary.BigEndian.Uint16(head[common.HashLength-2:]))
}

// hopsBefore returns the tape up to a cursor of the home chain. The tape must have its Sources.
func (p *Plan) hopsBefore(cursor int) []Hop {
	words := func(data []byte) int { return (len(data) + common.HashLength - 1) / common.HashLength }
	sources, _ := p.Sources()
	slot := firstTapeSlot
	for i, from := range sources {
		if slot >= cursor {
			return p.Tape[:i]
		}
		switch h := &p.Tape[i]; {
		case h.To == 0 && h.Kind == Call:
			slot += 1 + words(h.Request)
		case h.To == 0 && h.Kind == Return:
			slot += 1 + words(h.Result)
		case h.To == 0: // with the hash of the result that it proves
			slot += 2 + words(h.Request)
		case from == 0 && h.Kind > Return:
			slot += 1 + words(h.Result)
		case from == 0:
			slot++
		}
	}
	return p.Tape
}
