package lane

import (
	"github.com/ethereum/go-ethereum/common"

	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/bundlepool"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/envelope"
	"github.com/op-shared-sequencer/op-shared-sequencer/op-shared-sequencer/sequence"
)

// Note is what an operator has to keep of an envelope to answer its sender after a restart. The ledger has only those that
// are listed and have not ended.
type Note struct {
	Bundle common.Hash          `json:"bundle"`
	Expiry sequence.Slot        `json:"expiry"`
	Way    bundlepool.Encrypted `json:"way"`
	// Kind is empty for an envelope that was accepted, and else says how it has ended, in slot At.
	Kind    EventKind           `json:"kind,omitempty"`
	At      sequence.Slot       `json:"at,omitempty"`
	Failure *bundlepool.Failure `json:"failure,omitempty"`
}

// Accepted is the note of an envelope that Add has taken.
func Accepted(h *envelope.Header) Note {
	return Note{Bundle: h.Bundle, Expiry: sequence.Slot(h.Expiry), Way: bundlepool.Encrypted{Epoch: h.Epoch}}
}

// Recall takes the notes from before a restart, oldest first, and before any subblock.
func (l *Lane) Recall(n Note) {
	if n.Kind != "" {
		l.endings.Add(n.Bundle, ending{kind: n.Kind, at: n.At, expiry: n.Expiry, way: n.Way, failure: n.Failure})
		return
	}
	why := &bundlepool.Failure{Item: -1, Reason: "its operator restarted while it waited, and no other has listed it"}
	l.endings.ContainsOrAdd(n.Bundle, ending{kind: Expired, expiry: n.Expiry, way: n.Way, failure: why, displaced: true})
}

// ended remembers how an envelope has ended.
func (l *Lane) ended(n Note) {
	l.Recall(n)
	if l.cfg.Ended != nil {
		l.cfg.Ended(n)
	}
}
